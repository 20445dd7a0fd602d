//! The paths by which a dependent crate names items.

use rustdoc_types::{Crate, Id, ItemEnum};
use std::collections::BTreeMap;

pub struct Paths<'a> {
    docs: &'a Crate,
    /// Every path of every public item.
    pub public: BTreeMap<Id, Vec<String>>,
    /// The public path of each item of a dependency, by the place of its definition.
    imported: BTreeMap<&'a [String], String>,
}

impl<'a> Paths<'a> {
    pub fn of(docs: &'a Crate) -> Self {
        let mut paths = Paths { docs, public: BTreeMap::new(), imported: BTreeMap::new() };
        paths.add_members(docs.root, &docs.paths[&docs.root].path[0]);
        paths
    }

    /// Learns the public paths of a dependency.
    pub fn import(&mut self, docs: &'a Crate) {
        let paths = Paths::of(docs);
        let items = paths.public.keys().filter_map(|id| Some((&docs.paths.get(id)?.path[..], paths.name(*id)?)));
        self.imported.extend(items);
    }

    fn add_members(&mut self, module: Id, prefix: &str) {
        let docs = self.docs;
        let Some(ItemEnum::Module(module)) = docs.index.get(&module).map(|item| &item.inner) else { return };
        for item in module.items.iter().map(|id| &docs.index[id]) {
            match (&item.inner, &item.name) {
                (ItemEnum::Use(export), _) => match export.id {
                    Some(id) if export.is_glob => self.add_members(id, prefix),
                    Some(id) => self.add(id, format!("{prefix}::{}", export.name)),
                    None => {}
                },
                (_, Some(name)) => self.add(item.id, format!("{prefix}::{name}")),
                (_, None) => {}
            }
        }
    }

    fn add(&mut self, id: Id, path: String) {
        self.add_members(id, &path);
        self.public.entry(id).or_default().push(path);
    }

    /// Returns the shortest path of an item, or `None` if other crates cannot name it.
    pub fn name(&self, id: Id) -> Option<String> {
        if let Some(paths) = self.public.get(&id) {
            return paths.iter().min_by_key(|path| (path.len(), *path)).cloned();
        }
        // For other crates rustdoc gives the place of the definition, which is often a private module.
        let item = self.docs.paths.get(&id).filter(|item| item.crate_id != 0)?;
        if let Some(path) = self.imported.get(&item.path[..]) {
            return Some(path.clone());
        }
        match item.path.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            [.., "Freeze" | "StructuralPartialEq" | "TrivialClone" | "UnsafeUnpin"] => None, // unstable
            ["core" | "alloc" | "std", module, .., name] => Some(format!("std::{module}::{name}")),
            [package @ ("mio" | "tokio"), module, .., name] => Some(format!("{package}::{module}::{name}")),
            [package, .., name] => Some(format!("{package}::{name}")),
            _ => None,
        }
    }
}
