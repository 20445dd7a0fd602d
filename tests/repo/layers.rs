//! The layout of the source: modules form layers.
//!
//! No two modules may import each other, directly or through a third. A parent's `mod` and `pub use` lines are its
//! table of contents and do not count: an import through them is an import of the module that defines the name.

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use test_support::project;

/// [`assert_layers`] checks the other crates.
#[test]
fn modules_do_not_import_each_other() {
    for root in ["src", "fuzz/models/src", "tls/src"] {
        assert_no_cycle(root, &Sources::read(root));
    }
}

fn assert_no_cycle(root: &str, sources: &Sources) {
    let imports = sources.imports(&[]);
    assert!(imports.len() > 3, "{root}: only {} modules import anything", imports.len());
    if let Some(cycle) = cycle(&imports) {
        panic!("{root}: these modules import each other: {}", cycle.join(" -> "));
    }
}

#[test]
fn the_folders_of_the_command_import_only_lower_ones() {
    let layers =
        ["limits", "value", "error", "names", "input", "inspect", "output", "traffic", "commands", "args", "testing"];
    assert_layers("cli/src", &layers);
}

#[test]
fn the_folders_of_the_gateway_import_only_lower_ones() {
    let base = ["sync", "fields", "failure", "config", "telemetry", "transport"];
    let relay = ["policy", "tenant", "upstream", "spool", "listener", "transform", "session", "server"];
    assert_layers("gateway/src", &[&["vectors"][..], &base, &relay, &["install", "args", "hostile"]].concat());
}

#[test]
fn the_folders_of_the_client_import_only_lower_ones() {
    let base = [
        "trace",
        "bytes",
        "heap_bytes",
        "time",
        "limits",
        "platform",
        "error",
        "address",
        "sasl",
        "config",
        "slot",
        "connection",
        "machine",
    ];
    let clients = [
        "cluster",
        "observer",
        "fetched",
        "coordination",
        "producer",
        "outbox",
        "consumer",
        "group",
        "share",
        "adapters",
        "blocking",
    ];
    assert_layers("client/src", &[&base[..], &clients, &["properties", "owned_record", "owned"]].concat());
}

/// Checks the files and the folders. Two folders can import each other although no two of their files do.
fn assert_layers(root: &str, layers: &[&str]) {
    let level = |module: &str| {
        layers.iter().position(|layer| *layer == module).unwrap_or_else(|| panic!("{module:?} is in no layer"))
    };
    let sources = Sources::read(root);
    assert_no_cycle(root, &sources);
    for (module, imports) in sources.imports(layers) {
        // The crate's root only re-exports, and `pub(crate)` is not an import.
        for import in imports.iter().filter(|import| !import.is_empty()) {
            assert!(level(import) < level(&module), "{module} imports {import}");
        }
    }
}

#[test]
fn cycles_are_found() {
    let sources = Sources::from([
        ("", "mod a; mod b; mod c; pub use b::{B, c::C as D};"),
        ("a", "pub use std::io; use crate::D;"),
        ("b", "pub mod c; pub struct B; macro_rules! m { () => { $crate::a::A } }"),
        ("b::c", "use super::B; mod tests { use crate::a::A; }"),
    ]);
    let imports = sources.imports(&[]);
    assert_eq!(imports["a"], BTreeSet::from(["b::c".to_owned()]));
    assert_eq!(imports["b::c"], BTreeSet::from(["b".to_owned()]));
    assert_eq!(cycle(&imports).unwrap(), ["a", "b::c", "b", "a"]);
}

/// Cargo does not look for files of tests here, so one without a `mod` line would never run.
#[test]
fn every_file_of_tests_is_in_a_program() {
    let subjects = ["connection", "kafka", "messages", "records", "repo"].map(|name| format!("tests/{name}/mod.rs"));
    let programs = [
        "tests/all.rs",
        "tests/no_alloc/main.rs",
        "cli/tests/all.rs",
        "client/tests/examples/main.rs",
        "gateway/tests/all.rs",
    ];
    let manifest = fs::read_to_string(project("Cargo.toml")).unwrap();
    for index in subjects.iter().map(project).chain(programs.map(project)) {
        let modules = fs::read_to_string(&index).unwrap();
        for file in fs::read_dir(index.parent().unwrap()).unwrap().map(|entry| entry.unwrap().path()) {
            let name = file.file_stem().unwrap().to_str().unwrap();
            let is_module = file.extension().is_some_and(|extension| extension == "rs") || file.join("mod.rs").exists();
            let is_program = file == index || manifest.contains(&format!("/{name}.rs\""));
            assert!(
                !is_module || is_program || modules.contains(&format!("mod {name};\n")),
                "{file:?} is not in {index:?}"
            );
        }
    }
}

/// The [paths](collect_paths) in each module, without its tests. The name of the crate's root is empty.
struct Sources(BTreeMap<String, Vec<(Vec<String>, bool)>>);

impl Sources {
    fn read(root: &str) -> Self {
        fn read(folder: &Path, module: &str, all: &mut Vec<(String, String)>) {
            for entry in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
                let name = match entry.file_stem().unwrap().to_str().unwrap() {
                    "lib" | "main" => String::new(),
                    name if module.is_empty() => name.to_owned(),
                    name => format!("{module}::{name}"),
                };
                if entry.is_dir() {
                    read(&entry, &name, all);
                } else if entry.extension().is_some_and(|extension| extension == "rs") && !name.ends_with("tests") {
                    all.push((name, fs::read_to_string(&entry).unwrap()));
                }
            }
        }
        let mut all = Vec::new();
        read(&Path::new(env!("CARGO_MANIFEST_DIR")).join(root), "", &mut all);
        Self::from(all)
    }

    fn from(modules: impl IntoIterator<Item = (impl Into<String>, impl AsRef<str>)>) -> Self {
        let mut paths = BTreeMap::new();
        for (name, text) in modules {
            let mut found = Vec::new();
            collect_paths(text.as_ref().parse().unwrap(), &mut found);
            paths.insert(name.into(), found);
        }
        Sources(paths)
    }

    /// Returns the imports of each module. Modules below one of `layers` count as that layer.
    fn imports(&self, layers: &[&str]) -> BTreeMap<String, BTreeSet<String>> {
        let mut re_exports = BTreeMap::new();
        let mut paths = Vec::new();
        for (module, found) in &self.0 {
            for (path, is_re_export) in found {
                let Some(path) = self.absolute(module, path) else { continue };
                if *is_re_export {
                    let (name, path) = (path.1, path.0);
                    // A module inside the file may export the same name once more.
                    re_exports.entry(join(module, &name)).or_insert(path);
                } else {
                    paths.push((module, path.0));
                }
            }
        }
        let layer = |module: &str| {
            let below = |layer: &&&str| module.strip_prefix(**layer).is_some_and(|rest| rest.starts_with("::"));
            layers.iter().find(below).map_or(module.to_owned(), |layer| (*layer).to_owned())
        };
        let mut imports = BTreeMap::<_, BTreeSet<_>>::new();
        for (module, path) in paths {
            let (from, to) = (layer(module), layer(&self.defining_module(&path, &re_exports)));
            if from != to && !from.is_empty() {
                imports.entry(from).or_default().insert(to);
            }
        }
        imports
    }

    /// Returns a path from the crate's root, and the name under which it is imported. `None` for another crate.
    fn absolute(&self, module: &str, path: &[String]) -> Option<(String, String)> {
        let mut path = path.to_vec();
        let name = path.pop()?;
        let mut base = module.to_owned();
        let mut rest = path.as_slice();
        match path.first()?.as_str() {
            "crate" => (base, rest) = (String::new(), &path[1..]),
            "self" => rest = &path[1..],
            "super" => {
                while let Some(("super", behind)) = rest.split_first().map(|(first, behind)| (first.as_str(), behind)) {
                    base = base.rsplit_once("::").map_or(String::new(), |(parent, _)| parent.to_owned());
                    rest = behind;
                }
            }
            // A child module, or the name of another crate.
            first if !self.0.contains_key(&join(module, first)) => return None,
            _ => {}
        }
        Some((rest.iter().fold(base, |base, segment| join(&base, segment)), name))
    }

    /// The module in which the item at the end of a path is defined.
    fn defining_module(&self, path: &str, re_exports: &BTreeMap<String, String>) -> String {
        let mut path = path.to_owned();
        loop {
            if self.0.contains_key(&path) {
                return path;
            }
            path = match (re_exports.get(&path), path.rsplit_once("::")) {
                (Some(target), _) => target.clone(),
                (None, Some((parent, _))) => parent.to_owned(),
                (None, None) => return String::new(),
            };
        }
    }
}

fn join(module: &str, name: &str) -> String {
    if module.is_empty() { name.to_owned() } else { format!("{module}::{name}") }
}

/// The paths in `tokens`, each followed by the name under which it is imported, and whether `pub use` re-exports it.
///
/// Tokens rather than a syntax tree, so that paths inside macros are seen as well.
fn collect_paths(tokens: TokenStream, found: &mut Vec<(Vec<String>, bool)>) {
    let tokens: Vec<_> = tokens.into_iter().collect();
    let word = |at: usize| match tokens.get(at) {
        Some(TokenTree::Ident(ident)) => ident.to_string(),
        _ => String::new(),
    };
    let (mut at, mut is_public) = (0, false);
    while at < tokens.len() {
        match (&tokens[at], word(at).as_str()) {
            (_, "pub") => is_public = true,
            (TokenTree::Group(group), _) if is_public && group.delimiter() == Delimiter::Parenthesis => {} // pub(crate)
            (_, "mod") if word(at + 1) == "tests" => at += 2,
            (_, "use") => {
                let end = (at..tokens.len()).find(|&i| tokens[i].to_string() == ";").unwrap_or(tokens.len());
                use_tree(&tokens[at + 1..end], &[], is_public, found);
                (at, is_public) = (end, false);
            }
            (_, "crate" | "super") => {
                let mut path = vec![word(at)];
                while tokens.get(at + 1).is_some_and(|token| token.to_string() == ":") && !word(at + 3).is_empty() {
                    at += 3;
                    path.push(word(at));
                }
                path.push(path.last().unwrap().clone());
                found.push((path, false));
            }
            (TokenTree::Group(group), _) => collect_paths(group.stream(), found),
            _ => is_public = false,
        }
        at += 1;
    }
}

fn use_tree(tokens: &[TokenTree], base: &[String], is_public: bool, found: &mut Vec<(Vec<String>, bool)>) {
    for tree in tokens.split(|token| token.to_string() == ",").filter(|tree| !tree.is_empty()) {
        let mut path = base.to_vec();
        let mut name = None;
        let mut tokens = tree.iter();
        while let Some(token) = tokens.next() {
            match token {
                TokenTree::Ident(ident) if ident == "as" => name = tokens.next().map(ToString::to_string),
                TokenTree::Ident(ident) => path.push(ident.to_string()),
                TokenTree::Group(group) => {
                    let inner: Vec<_> = group.stream().into_iter().collect();
                    use_tree(&inner, &path, is_public, found);
                    path.clear();
                }
                TokenTree::Punct(_) | TokenTree::Literal(_) => {}
            }
        }
        if let Some(last) = path.last().cloned() {
            path.push(name.unwrap_or(last));
            found.push((path, is_public));
        }
    }
}

/// The first cycle, from a module back to itself.
fn cycle(imports: &BTreeMap<String, BTreeSet<String>>) -> Option<Vec<String>> {
    fn visit<'a>(
        module: &'a str,
        imports: &'a BTreeMap<String, BTreeSet<String>>,
        path: &mut Vec<&'a str>,
        done: &mut BTreeSet<&'a str>,
    ) -> Option<Vec<String>> {
        if let Some(start) = path.iter().position(|on_path| *on_path == module) {
            return Some(path[start..].iter().chain([&module]).map(|module| (*module).to_owned()).collect());
        }
        if done.contains(module) {
            return None;
        }
        path.push(module);
        let cycle = imports.get(module).into_iter().flatten().find_map(|to| visit(to, imports, path, done));
        path.pop();
        done.insert(module);
        cycle
    }
    imports.keys().find_map(|module| visit(module, imports, &mut Vec::new(), &mut BTreeSet::new()))
}
