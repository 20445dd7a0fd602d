//! Prints rustdoc's types and generics as Rust code.

use crate::paths::Paths;
use rustdoc_types::{
    AssocItemConstraintKind, GenericArg, GenericArgs, GenericBound, GenericParamDef, GenericParamDefKind as Kind,
    Generics, Path, PreciseCapturingArg, Term, TraitBoundModifier, Type, WherePredicate,
};

/// What is needed to print a type outside the place of its declaration.
#[derive(Clone, Copy)]
pub struct Scope<'a> {
    pub paths: &'a Paths<'a>,
    /// What `Self` means.
    pub this: &'a str,
    /// What an elided lifetime means.
    pub elided: &'a str,
}

/// Generic parameters, with all their bounds as predicates.
#[derive(Clone, Default)]
pub struct Params {
    pub lifetimes: Vec<String>,
    /// The declarations of types and constants.
    pub others: Vec<String>,
    /// The names of types and constants.
    pub names: Vec<String>,
    pub predicates: Vec<String>,
    /// Aliases in place of parameters whose bound other crates cannot name, such as the element of an array.
    pub aliases: String,
}

impl Params {
    pub fn declaration(&self) -> String {
        angled(self.lifetimes.iter().chain(&self.others).cloned())
    }

    pub fn arguments(&self) -> String {
        angled(self.lifetimes.iter().chain(&self.names).cloned())
    }

    pub fn clause(&self) -> String {
        if self.predicates.is_empty() { String::new() } else { format!(" where {}", self.predicates.join(", ")) }
    }

    pub fn with_type(mut self, name: &str, bounds: &str) -> Self {
        self.others.push(name.to_owned());
        self.names.push(name.to_owned());
        self.predicates.push(format!("{name}: {bounds}"));
        self
    }
}

impl Scope<'_> {
    pub fn ty(self, ty: &Type) -> String {
        match ty {
            Type::Generic(name) if name == "Self" => self.this.to_owned(),
            Type::Generic(name) | Type::Primitive(name) => name.clone(),
            Type::ResolvedPath(path) => self.path(path, []),
            Type::Tuple(types) => format!("({})", join(types.iter().map(|ty| self.ty(ty) + ","), " ")),
            Type::Slice(ty) => format!("[{}]", self.ty(ty)),
            Type::Array { type_, len } => format!("[{}; {len}]", self.ty(type_)),
            Type::ImplTrait(bounds) => format!("(impl {})", self.bounds(bounds)),
            Type::DynTrait(object) => {
                let traits = object.traits.iter().map(|of| binder(&of.generic_params) + &self.path(&of.trait_, []));
                format!("(dyn {})", join(traits.chain(object.lifetime.clone()), " + "))
            }
            Type::BorrowedRef { lifetime, is_mutable, type_ } => {
                let lifetime = self.lifetime(lifetime.as_deref().unwrap_or("'_"));
                format!("&{lifetime} {}{}", if *is_mutable { "mut " } else { "" }, self.ty(type_))
            }
            Type::FunctionPointer(function) => {
                let call = self.call(function.sig.inputs.iter().map(|(_, ty)| ty), function.sig.output.as_ref());
                format!("{}fn{call}", binder(&function.generic_params))
            }
            Type::QualifiedPath { name, args, self_type, trait_ } => {
                let written = trait_.as_ref().filter(|path| !path.path.is_empty());
                let of = written.map(|path| format!(" as {}", self.path(path, []))).unwrap_or_default();
                format!("<{}{of}>::{name}{}", self.ty(self_type), self.arguments(args.as_deref(), []))
            }
            Type::Pat { .. } | Type::Infer | Type::RawPointer { .. } => panic!("unsupported type: {ty:?}"),
        }
    }

    /// Prints a path with its generic arguments, followed by `more`.
    pub fn path(self, path: &Path, more: impl IntoIterator<Item = String>) -> String {
        self.paths.name(path.id).unwrap_or_else(|| path.path.clone()) + &self.arguments(path.args.as_deref(), more)
    }

    fn arguments(self, arguments: Option<&GenericArgs>, more: impl IntoIterator<Item = String>) -> String {
        let (arguments, constraints) = match arguments {
            Some(GenericArgs::AngleBracketed { args, constraints }) => (args, constraints),
            Some(GenericArgs::Parenthesized { inputs, output }) => return self.call(inputs, output.as_ref()),
            Some(GenericArgs::ReturnTypeNotation) | None => return angled(more),
        };
        let arguments = arguments.iter().map(|argument| match argument {
            GenericArg::Lifetime(name) => self.lifetime(name),
            GenericArg::Type(ty) => self.ty(ty),
            GenericArg::Const(constant) => constant.expr.clone(),
            GenericArg::Infer => "_".to_owned(),
        });
        let constraints = constraints.iter().map(|of| match &of.binding {
            AssocItemConstraintKind::Equality(Term::Type(ty)) => format!("{} = {}", of.name, self.ty(ty)),
            AssocItemConstraintKind::Equality(Term::Constant(value)) => format!("{} = {}", of.name, value.expr),
            AssocItemConstraintKind::Constraint(bounds) => format!("{}: {}", of.name, self.bounds(bounds)),
        });
        angled(arguments.chain(constraints).chain(more))
    }

    fn call<'t>(self, inputs: impl IntoIterator<Item = &'t Type>, output: Option<&Type>) -> String {
        let scope = Scope { elided: "'_", ..self };
        format!("({}){}", join(inputs.into_iter().map(|ty| scope.ty(ty)), ", "), scope.output(output))
    }

    pub fn output(self, output: Option<&Type>) -> String {
        output.map(|ty| format!(" -> {}", self.ty(ty))).unwrap_or_default()
    }

    fn lifetime(self, name: &str) -> String {
        if name == "'_" { self.elided } else { name }.to_owned()
    }

    pub fn bounds(self, bounds: &[GenericBound]) -> String {
        let bounds = bounds.iter().map(|bound| match bound {
            GenericBound::TraitBound { modifier: TraitBoundModifier::Maybe, .. } => "?Sized".to_owned(),
            GenericBound::TraitBound { trait_, generic_params, .. } => binder(generic_params) + &self.path(trait_, []),
            GenericBound::Outlives(name) => self.lifetime(name),
            GenericBound::Use(captures) => {
                let names = captures.iter().map(|capture| match capture {
                    PreciseCapturingArg::Lifetime(name) => self.lifetime(name),
                    PreciseCapturingArg::Param(name) => name.clone(),
                });
                format!("use<{}>", join(names, ", "))
            }
        });
        join(bounds, " + ")
    }

    fn is_sealed(self, bounds: &[GenericBound]) -> bool {
        bounds.iter().any(
            |bound| matches!(bound, GenericBound::TraitBound { trait_, .. } if self.paths.name(trait_.id).is_none()),
        )
    }

    /// Prints the default of a type or constant parameter.
    pub fn default(self, param: &GenericParamDef) -> Option<String> {
        match &param.kind {
            Kind::Lifetime { .. } => None,
            Kind::Type { default, .. } => default.as_ref().map(|ty| self.ty(ty)),
            Kind::Const { default, .. } => default.clone(),
        }
    }

    /// Adds `generics` to the parameters of the surrounding item.
    pub fn params(self, mut params: Params, generics: &Generics) -> Params {
        for GenericParamDef { name, kind } in &generics.params {
            match kind {
                Kind::Lifetime { outlives } => {
                    params.lifetimes.push(name.clone());
                    params.predicates.extend(outlives.iter().map(|other| format!("{name}: {other}")));
                }
                Kind::Type { is_synthetic: true, .. } => {} // `impl Trait`, printed with its argument
                Kind::Type { bounds, .. } if self.is_sealed(bounds) => {
                    params.aliases += &format!("type {name} = i32; ");
                    params.names.push(name.clone());
                }
                Kind::Type { bounds, .. } => params = params.with_type(name, &self.bounds(bounds)),
                Kind::Const { type_, .. } => {
                    params.others.push(format!("const {name}: {}", self.ty(type_)));
                    params.names.push(name.clone());
                }
            }
        }
        params.predicates.extend(generics.where_predicates.iter().map(|predicate| match predicate {
            WherePredicate::BoundPredicate { type_, bounds, generic_params } => {
                format!("{}{}: {}", binder(generic_params), self.ty(type_), self.bounds(bounds))
            }
            WherePredicate::LifetimePredicate { lifetime, outlives } => format!("{lifetime}: {}", outlives.join(" + ")),
            WherePredicate::EqPredicate { .. } => panic!("unsupported predicate: {predicate:?}"),
        }));
        params
    }
}

pub fn join(items: impl IntoIterator<Item = String>, separator: &str) -> String {
    items.into_iter().collect::<Vec<_>>().join(separator)
}

fn angled(items: impl IntoIterator<Item = String>) -> String {
    let list = join(items, ", ");
    if list.is_empty() { list } else { format!("<{list}>") }
}

fn binder(params: &[GenericParamDef]) -> String {
    if params.is_empty() { String::new() } else { format!("for{} ", angled(params.iter().map(|of| of.name.clone()))) }
}
