//! What a dependent crate can do with each kind of item.

use crate::paths::Paths;
use crate::syntax::{Params, Scope, join};
use rustdoc_types::{
    Attribute, Crate, Enum, Function, Generics, Id, Impl, Item, ItemEnum, Struct, StructKind, Trait, Type, VariantKind,
};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the witnesses of all public items.
pub fn all(docs: &Crate, dependencies: &[Crate]) -> BTreeSet<String> {
    let mut paths = Paths::of(docs);
    dependencies.iter().for_each(|dependency| paths.import(dependency));
    let scope = Scope { paths: &paths, this: "Self", elided: "'_" };
    let mut program = Program { docs, scope, lines: BTreeSet::new(), plain_traits: BTreeMap::new() };
    for (id, names) in &paths.public {
        for name in names {
            program.add(name, &format!("use {name} as _;"));
        }
        if let (Some(item), Some(name)) = (docs.index.get(id), paths.name(*id)) {
            program.item(item, &name);
        }
    }
    for ((label, start, end), traits) in std::mem::take(&mut program.plain_traits) {
        program.add(&label, &format!("{start}{}{end}", join(traits, " + ")));
    }
    program.lines
}

struct Program<'a> {
    docs: &'a Crate,
    scope: Scope<'a>,
    lines: BTreeSet<String>,
    /// Traits such as `Clone` and `Send` share a witness, which compiles faster: by its label and the code around them.
    plain_traits: BTreeMap<(String, String, String), BTreeSet<String>>,
}

impl<'a> Program<'a> {
    fn add(&mut self, label: &str, code: &str) {
        self.lines.insert(format!("const _: () = {{ {code} }}; // {label}"));
    }

    fn add_fn(&mut self, label: &str, params: &Params, signature: &str, body: &str) {
        self.add(
            label,
            &format!("{}fn f{}{signature}{} {{ {body} }}", params.aliases, params.declaration(), params.clause()),
        );
    }

    fn members(&self, ids: impl IntoIterator<Item = &'a Id>) -> Vec<(&'a str, &'a Item)> {
        let items = ids.into_iter().filter_map(|id| self.docs.index.get(id));
        items.map(|item| (item.name.as_deref().unwrap_or_default(), item)).collect()
    }

    fn item(&mut self, item: &'a Item, name: &str) {
        let impls: &[Id] = match &item.inner {
            ItemEnum::Struct(of) => {
                self.defaults(&of.generics, name);
                self.structure(of, name, is_exhaustive(item));
                &of.impls
            }
            ItemEnum::Enum(of) => {
                self.defaults(&of.generics, name);
                self.enumeration(of, name, is_exhaustive(item));
                &of.impls
            }
            ItemEnum::Trait(of) => {
                self.trait_use(of, name);
                self.trait_implementation(of, name);
                &of.implementations
            }
            ItemEnum::TypeAlias(alias) => {
                self.defaults(&alias.generics, name);
                let params = self.scope.params(Params::default(), &alias.generics);
                let signature = format!("(x: {name}{}) -> {}", params.arguments(), self.scope.ty(&alias.type_));
                return self.add_fn(name, &params, &signature, "x");
            }
            _ => return self.value(item, name, name, self.scope, &Params::default()),
        };
        for (_, item) in self.members(impls) {
            match &item.inner {
                ItemEnum::Impl(of) if !of.is_negative && of.blanket_impl.is_none() => self.implementation(of),
                _ => {}
            }
        }
    }

    /// Names a type without the parameters that have defaults.
    fn defaults(&mut self, generics: &Generics, name: &str) {
        let defaults: Vec<_> = generics.params.iter().filter_map(|param| self.scope.default(param)).collect();
        if defaults.is_empty() {
            return;
        }
        let mut required = generics.clone();
        required.params.retain(|param| self.scope.default(param).is_none());
        let params = self.scope.params(Params::default(), &required);
        let mut all = params.clone();
        all.names.extend(defaults);
        let signature = format!("(x: {name}{}) -> {name}{}", params.arguments(), all.arguments());
        self.add_fn(&format!("{name}: defaults"), &params, &signature, "x");
    }

    /// Calls a function, or reads a constant.
    fn value(&mut self, item: &Item, label: &str, path: &str, scope: Scope<'_>, params: &Params) {
        let ty = match &item.inner {
            ItemEnum::Function(function) => return self.call(function, label, path, scope, params),
            ItemEnum::Constant { type_, .. } | ItemEnum::AssocConst { type_, .. } => type_,
            ItemEnum::Static(of) => &of.type_,
            _ => return,
        };
        self.add_fn(label, params, "()", &format!("let _: {} = {path};", scope.ty(ty)));
    }

    fn call(&mut self, function: &Function, label: &str, path: &str, scope: Scope<'_>, outer: &Params) {
        let mut params = scope.params(outer.clone(), &function.generics);
        // The witness has no `self`, so it spells out that the result borrows from the first argument.
        let mut of_self = scope;
        let inputs = &function.sig.inputs;
        if matches!(inputs.first(), Some((name, Type::BorrowedRef { lifetime: None, .. })) if name == "self") {
            of_self.elided = "'this";
            params.lifetimes.push("'this".to_owned());
        }
        let types = inputs.iter().map(|(name, ty)| if name == "self" { of_self } else { scope }.ty(ty));
        let parameters = join(types.enumerate().map(|(index, ty)| format!("a{index}: {ty}")), ", ");
        let arguments = join((0..inputs.len()).map(|index| format!("a{index}")), ", ");
        let (qualifier, wait) = match &function.header {
            header if header.is_async => ("async ", ".await"),
            header if header.is_const => ("const ", ""),
            _ => ("", ""),
        };
        let (aliases, declaration, clause) = (&params.aliases, params.declaration(), params.clause());
        let mut output = of_self.output(function.sig.output.as_ref());
        if !aliases.is_empty() {
            // `use<..>` cannot name an alias.
            output = output.split_once(" + use<").map_or(output.clone(), |(bounds, _)| format!("{bounds})"));
        }
        let call = format!("{path}::<{}>({arguments}){wait}", params.names[outer.names.len()..].join(", "));
        self.add(label, &format!("{aliases}{qualifier}fn f{declaration}({parameters}){output}{clause} {{ {call} }}"));
    }

    fn structure(&mut self, of: &'a Struct, name: &str, is_exhaustive: bool) {
        let params = self.scope.params(Params::default(), &of.generics);
        let this = format!("{name}{}", params.arguments());
        let (fields, is_public) = match &of.kind {
            StructKind::Unit => (Vec::new(), true),
            StructKind::Tuple(fields) => (self.members(fields.iter().flatten()), fields.iter().all(Option::is_some)),
            StructKind::Plain { fields, has_stripped_fields } => (self.members(fields), !has_stripped_fields),
        };
        // New Kafka versions add fields to the values of messages, which are built with `..Default::default()`.
        let may_grow = fields.iter().any(|(field, _)| *field == "unknown_tagged_fields");
        if is_exhaustive && is_public && may_grow {
            let (literal, parameters) = self.bindings(name, &fields);
            let body = format!("{literal} ..Default::default() }}");
            return self.add_fn(&format!("{name} {{..}}"), &params, &format!("({parameters}) -> {this}"), &body);
        }
        if is_exhaustive && is_public {
            return self.construct(name, &this, &params, &fields);
        }
        // One by one, so that a field that is listed as an exception does not excuse the others.
        for (field, item) in fields {
            let body = format!("let _: {} = x.{field};", self.field_type(item));
            self.add_fn(&format!("{name}.{field}"), &params, &format!("(x: {this})"), &body);
        }
    }

    fn enumeration(&mut self, of: &'a Enum, name: &str, is_closed: bool) {
        let params = self.scope.params(Params::default(), &of.generics);
        let this = format!("{name}{}", params.arguments());
        let mut arms = String::new();
        for (variant_name, item) in self.members(&of.variants) {
            let ItemEnum::Variant(variant) = &item.inner else { continue };
            let path = format!("{name}::{variant_name}");
            arms += &format!("{path} {{ .. }} => {{}} ");
            let fields = match &variant.kind {
                VariantKind::Plain => Vec::new(),
                VariantKind::Tuple(fields) => self.members(fields.iter().flatten()),
                VariantKind::Struct { fields, .. } => self.members(fields),
            };
            if let Some(discriminant) = &variant.discriminant {
                self.add(&path, &format!("assert!({path} as i128 == {});", discriminant.value));
            }
            if is_exhaustive(item) {
                self.construct(&path, &this, &params, &fields);
            } else {
                let (pattern, bindings) = self.bindings(&path, &fields);
                let types = join(fields.iter().map(|(field, _)| format!("a_{field},")), " ");
                let body = format!("if let {pattern} .. }} = x {{ (|{bindings}| ())({types}) }}");
                self.add_fn(&path, &params, &format!("(x: {this})"), &body);
            }
        }
        if is_closed && !of.has_stripped_variants {
            self.add_fn(&format!("match {name}"), &params, &format!("(x: {this})"), &format!("match x {{ {arms}}}"));
        }
    }

    /// Builds a struct or a variant from exactly these fields.
    fn construct(&mut self, path: &str, this: &str, params: &Params, fields: &[(&str, &Item)]) {
        let (literal, parameters) = self.bindings(path, fields);
        self.add_fn(&format!("{path} {{..}}"), params, &format!("({parameters}) -> {this}"), &format!("{literal} }}"));
    }

    /// Returns the open pattern `Path { x: a_x,` and the parameters `a_x: Type`.
    fn bindings(&self, path: &str, fields: &[(&str, &Item)]) -> (String, String) {
        let names = join(fields.iter().map(|(field, _)| format!("{field}: a_{field},")), " ");
        let parameters = fields.iter().map(|(field, item)| format!("a_{field}: {}", self.field_type(item)));
        (format!("{path} {{ {names}"), join(parameters, ", "))
    }

    fn field_type(&self, field: &Item) -> String {
        let ItemEnum::StructField(ty) = &field.inner else { panic!("not a field: {field:?}") };
        self.scope.ty(ty)
    }

    fn implementation(&mut self, of: &'a Impl) {
        let header = Scope { elided: "'any", ..self.scope };
        let this = header.ty(&of.for_);
        let scope = Scope { this: &this, ..self.scope };
        let mut params = scope.params(Params::default(), &of.generics);
        params.lifetimes.push("'any".to_owned());
        let name = this.split('<').next().unwrap_or_default();
        let members = self.members(&of.items);

        let Some(implemented) = &of.trait_ else {
            for (member, item) in members {
                self.value(item, &format!("{name}::{member}"), &format!("<{this}>::{member}"), scope, &params);
            }
            return;
        };
        let Some(trait_name) = scope.paths.name(implemented.id) else { return };
        let types = members.iter().filter_map(|(member, item)| match &item.inner {
            ItemEnum::AssocType { generics, type_: Some(ty), .. } if generics.params.is_empty() => {
                Some(format!("{member} = {}", scope.ty(ty)))
            }
            _ => None,
        });
        let bound = Scope { this: &this, ..header }.path(implemented, types);
        // rustdoc leaves out an argument that is `Self` by default, which would mean the opaque type here.
        let bound = if bound.starts_with("std::cmp::Partial") && bound == trait_name {
            format!("{bound}<{this}>")
        } else {
            bound
        };
        let start = format!("{}fn f{}(x: Box<{this}>) -> Box<impl ?Sized + ", params.aliases, params.declaration());
        let end = format!(">{} {{ x }}", params.clause());
        if bound == trait_name && bound.starts_with("std::") {
            self.plain_traits.entry((format!("{name}: std"), start, end)).or_default().insert(bound);
        } else {
            self.add(&format!("{name}: {trait_name}"), &format!("{start}{bound}{end}"));
        }
    }

    /// Uses a trait as generic code does.
    fn trait_use(&mut self, of: &'a Trait, name: &str) {
        let scope = Scope { this: "This", ..self.scope };
        let params = scope.params(Params::default(), &of.generics);
        let bound = format!("{name}{}", params.arguments());
        let params = params.with_type("This", &bound);
        let mut implied = vec![(name.to_owned(), params.clone(), "This".to_owned(), &of.bounds)];
        for (member, item) in self.members(&of.items) {
            let (label, path) = (format!("{name}::{member}"), format!("<This as {bound}>::{member}"));
            if let ItemEnum::AssocType { generics, bounds, .. } = &item.inner {
                let ty = path + &scope.params(Params::default(), generics).arguments();
                implied.push((label, scope.params(params.clone(), generics), ty, bounds));
            } else {
                self.value(item, &label, &path, scope, &params);
            }
        }
        for (label, params, ty, bounds) in implied {
            self.add_fn(&label, &params, &format!("(x: {ty})"), "");
            for bound in bounds.chunks(1).map(|bound| scope.bounds(bound)) {
                self.add_fn(&format!("{label}: {bound}"), &params, &format!("(x: {ty}) -> impl Sized + {bound}"), "x");
            }
        }
        if of.is_dyn_compatible {
            self.add_fn(&format!("dyn {name}"), &params, &format!("(x: &dyn {bound})"), "");
        }
    }

    /// Implements a trait twice: with the required items, and with all.
    ///
    /// The implementing type and its associated types meet only the released bounds, so a new bound fails.
    fn trait_implementation(&mut self, of: &'a Trait, name: &str) {
        let scope = self.scope;
        let params = scope.params(Params::default(), &of.generics);
        let bound = format!("{name}{}", params.arguments());
        let mut params = params.with_type("Inner", &bound);
        params.predicates.push(format!("Self: {}", scope.bounds(&of.bounds)));
        let (mut required, mut provided, mut parts) = (String::new(), String::new(), "Inner,".to_owned());
        for (member, item) in self.members(&of.items) {
            let (is_provided, code) = match &item.inner {
                ItemEnum::Function(Function { sig, generics, has_body, header }) => {
                    let own = scope.params(Params::default(), generics);
                    let inputs = join(sig.inputs.iter().map(|(name, ty)| format!("{name}: {}", scope.ty(ty))), ", ");
                    let output = scope.output(sig.output.as_ref()) + &own.clause();
                    let keyword = if header.is_async { "async fn" } else { "fn" };
                    (*has_body, format!("{keyword} {member}{}({inputs}){output} {{ loop {{}} }} ", own.declaration()))
                }
                ItemEnum::AssocConst { type_, value } => {
                    (value.is_some(), format!("const {member}: {} = panic!(); ", scope.ty(type_)))
                }
                ItemEnum::AssocType { generics, bounds, .. } if generics.params.is_empty() => {
                    params = params.with_type(&format!("Own{member}"), &scope.bounds(bounds));
                    parts += &format!(" *const Own{member},");
                    (false, format!("type {member} = Own{member}; "))
                }
                ItemEnum::AssocType { generics, .. } => {
                    let own = scope.params(Params::default(), generics);
                    (false, format!("type {member}{} = Inner::{member}{}; ", own.declaration(), own.arguments()))
                }
                _ => continue,
            };
            if is_provided { &mut provided } else { &mut required }.push_str(&code);
        }
        let header = format!("impl{} {bound} for Own<({parts})>{}", params.declaration(), params.clause());
        for items in [required.clone(), required + &provided] {
            // The pointer keeps the type from being `Send` or `Sync` by itself.
            self.add(&format!("impl {name}"), &format!("struct Own<T>(*const T); {header} {{ {items}}}"));
        }
    }
}

fn is_exhaustive(item: &Item) -> bool {
    !item.attrs.contains(&Attribute::NonExhaustive)
}
