//! Checks the manual: its links resolve, every page is listed and compiled, and no file refers to a missing page.

use pulldown_cmark::{BrokenLink, Event, Options, Parser, Tag, TagEnd};
use std::collections::BTreeSet;
use std::fs;
use std::path::{MAIN_SEPARATOR, Path, PathBuf};
use test_support::project;

/// Folders that builds and fuzzing create.
const GENERATED: [&str; 5] = ["target", "node_modules", "corpus", "artifacts", "log"];

/// Documents of other projects that comments cite.
const EXTERNAL: [&str; 1] = ["lz4_Frame_format.md"];

#[test]
fn links_resolve() {
    let mut dead = Vec::new();
    for path in pages("") {
        let page = Page::read(&path);
        let links = page.links.iter().filter(|link| !resolves(&path, link));
        dead.extend(links.chain(&page.undefined).map(|link| format!("{}: {link}", path.display())));
    }
    assert!(dead.is_empty(), "dead links: {dead:#?}");
}

#[test]
fn the_readme_links_only_to_files_of_the_package() {
    for link in Page::read("README.md".as_ref()).links.iter().filter(|link| !link.contains("://")) {
        let (path, _anchor) = link.split_once('#').unwrap_or((link, ""));
        assert!(path.is_empty() || is_packaged(path.as_ref()), "the library's package lacks {path}");
    }
}

/// At 1,280 pixels, the reference cuts off longer lines.
#[test]
fn the_code_on_the_front_pages_fits_into_96_columns() {
    let source = read("src/lib.rs");
    let comments = source.lines().filter_map(|line| line.strip_prefix("//!"));
    let reference: String = comments.flat_map(|line| [line.strip_prefix(' ').unwrap_or(line), "\n"]).collect();
    for page in [read("README.md"), reference] {
        let code = page.split("```").skip(1).step_by(2).flat_map(str::lines);
        let shown: Vec<_> = code.filter(|line| !line.starts_with("# ")).collect();
        assert!(shown.iter().any(|line| line.contains("decode_response")));
        let too_long: Vec<_> = shown.iter().filter(|line| line.chars().count() > 96).collect();
        assert!(too_long.is_empty(), "these lines are too long: {too_long:#?}");
    }
}

#[test]
fn every_page_is_in_the_index() {
    let index = Path::new("docs/README.md");
    let listed: Vec<_> = Page::read(index).links.iter().map(|link| index.with_file_name(link)).collect();
    for page in pages("docs") {
        assert!(page == index || listed.contains(&page), "{page:?} is missing from {index:?}");
    }
}

#[test]
fn every_page_is_a_doctest() {
    let guides = read("tests/guides/lib.rs");
    for page in pages("docs").into_iter().chain(["README.md".into()]) {
        let path = page.to_str().unwrap().replace(MAIN_SEPARATOR, "/");
        let attribute = format!("#[doc = include_str!(\"../../{path}\")]");
        assert!(guides.lines().any(|line| line == attribute), "{page:?} is missing from tests/guides/lib.rs");
    }
}

#[test]
fn the_page_on_share_groups_shows_the_member_that_the_tests_run() {
    let example = read("client/examples/share_member.rs");
    let (_module_docs, code) = example.split_once("\n\n").unwrap();
    assert!(code.contains("fn main(") && read("docs/share-groups.md").contains(&format!("\n{code}```")));
}

#[test]
fn the_page_on_poll_loops_shows_the_code_of_the_firmware() {
    let page = read("docs/relay-firmware.md");
    let counter = read("firmware/relay/src/jobs.rs");
    let (_module_docs, code) = counter.split_once("\n\n").unwrap();
    assert!(page.contains(&format!("```rust\n{code}```")), "docs/relay-firmware.md differs from jobs.rs");

    let (_, rest) = page.split_once("```rust,ignore\n").unwrap();
    let (method, _) = rest.split_once("```").unwrap();
    let indented = method.lines().flat_map(|line| ["    ", line, "\n"]).collect::<String>();
    assert!(read("firmware/relay/src/slot.rs").contains(&indented), "docs/relay-firmware.md differs from slot.rs");
}

#[test]
fn a_counter_of_jobs_for_each_group_takes_at_most_50_lines() {
    assert!(read("firmware/relay/src/jobs.rs").lines().count() <= 50);
}

/// A comment, script or manifest names a page by its path from the root, or from its own folder.
#[test]
fn mentioned_pages_exist() {
    let mut missing = Vec::new();
    // This file names missing pages on purpose.
    for file in files("".as_ref()).into_iter().filter(|file| file != Path::new(file!())) {
        for name in mentions(&read(&file)) {
            // A script that generates a table writes links from the folder of the tables.
            let places = [name.into(), file.with_file_name(name), Path::new("docs/performance").join(name)];
            let exists = places.iter().any(|place| project(place).exists());
            if !exists && !EXTERNAL.contains(&name) {
                missing.push(format!("{}: {name}", file.display()));
            }
        }
    }
    assert!(missing.is_empty(), "these pages do not exist: {missing:#?}");
}

#[test]
fn every_gateway_key_is_documented() {
    let (example, page) = (read("gateway/example.toml"), read("docs/gateway/configuration.md"));
    let settings = example.lines().filter(|line| !line.starts_with("# "));
    let keys: Vec<_> = settings.filter_map(|line| Some(line.trim_start_matches('#').split_once(" = ")?.0)).collect();
    assert!(keys.contains(&"node_names"), "{keys:?}");
    for key in keys {
        assert!(page.contains(&format!("`{key}`")), "{key} is missing from docs/gateway/configuration.md");
    }
}

#[test]
fn dead_links_are_found() {
    let from = Path::new("docs/reading.md");
    for link in ["#views", "../README.md#manual", "../examples", "https://example.com/gone.md"] {
        assert!(resolves(from, link), "{link}");
    }
    for link in ["#gone", "../README.md#views", "CHANGELOG.md", "gone.webp", "../examples#views", "/"] {
        assert!(!resolves(from, link), "{link}");
    }
}

#[test]
fn files_outside_the_package_are_found() {
    for path in ["SECURITY.md", "docs/client/tls.md", "examples/offset_fetch/main.rs"] {
        assert!(is_packaged(path.as_ref()), "{path}");
    }
    for path in ["deny.toml", "firmware/README.md", "examples/share_fetch", "examples/share_fetch/src/work.rs"] {
        assert!(!is_packaged(path.as_ref()), "{path}");
    }
}

#[test]
fn pages_are_parsed() {
    let page = Page::parse("# A, `b_c`\n# A, `b_c`\n![](a) [x][y] `[no](no)`\n## Manual\n[b](b)\n\n|[c](c)|\n|-|\n");
    assert_eq!(Vec::from_iter(page.anchors), ["a-b_c", "a-b_c-1", "manual"]);
    assert_eq!(page.links, ["a", "b", "c"]);
    assert!(page.undefined.contains(&"[y]".to_owned()));
}

#[test]
fn mentions_are_found() {
    let text = "See A.md. (../b.md#c) \"/d.md\" $root/docs/e.md *.md $name.md x.md5 https://example.com/f.md";
    assert_eq!(Vec::from_iter(mentions(text)), ["A.md", "../b.md", "d.md", "docs/e.md"]);
}

/// The links and anchors of a Markdown file.
#[derive(Default)]
struct Page {
    anchors: BTreeSet<String>,
    /// The destinations of links and images.
    links: Vec<String>,
    /// Reference links without a definition.
    undefined: Vec<String>,
}

impl Page {
    fn read(path: &Path) -> Self {
        Self::parse(&read(path))
    }

    fn parse(text: &str) -> Self {
        let (mut page, mut undefined) = (Page::default(), Vec::new());
        let on_undefined = |link: BrokenLink<'_>| {
            undefined.push(format!("[{}]", link.reference));
            None
        };
        let (mut heading, mut in_heading) = (String::new(), false);
        for event in Parser::new_with_broken_link_callback(text, Options::ENABLE_TABLES, Some(on_undefined)) {
            match event {
                Event::Start(Tag::Heading { .. }) => (heading, in_heading) = (String::new(), true),
                Event::Text(text) | Event::Code(text) if in_heading => heading += &text,
                Event::End(TagEnd::Heading(_)) => {
                    in_heading = false;
                    page.add_anchor(&heading);
                }
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    page.links.push(dest_url.into_string());
                }
                _ => {}
            }
        }
        Page { undefined, ..page }
    }

    /// Derives an anchor as GitHub does: lower case, hyphens for spaces, no punctuation, and a number for duplicates.
    fn add_anchor(&mut self, heading: &str) {
        let mut slug = heading.to_lowercase().replace(' ', "-");
        slug.retain(|c| c.is_alphanumeric() || "-_".contains(c));
        let (mut anchor, mut duplicates) = (slug.clone(), 0);
        while !self.anchors.insert(anchor) {
            duplicates += 1;
            anchor = format!("{slug}-{duplicates}");
        }
    }
}

/// Whether a link on the page `from` leads to an existing file and heading. URLs are not checked.
fn resolves(from: &Path, link: &str) -> bool {
    if link.contains("://") {
        return true;
    }
    let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = if path.is_empty() { from.to_owned() } else { from.with_file_name(path) };
    // On Windows, `/` is a relative path, because it names no drive.
    let exists = !target.has_root() && project(&target).exists();
    exists && (anchor.is_empty() || is_page(&target) && Page::read(&target).anchors.contains(anchor))
}

/// Whether the library's package has a file. Cargo leaves out the folder of another package, even if `include` covers it.
fn is_packaged(path: &Path) -> bool {
    let manifest = read("Cargo.toml");
    let (_, rest) = manifest.split_once("\ninclude = [").unwrap();
    let (include, _) = rest.split_once(']').unwrap();
    let places: Vec<_> = path.ancestors().filter(|place| !place.as_os_str().is_empty()).collect();
    let is_included = places.iter().any(|place| include.contains(&format!("\"/{}\"", place.display())));
    is_included && !places.iter().any(|place| project(place.join("Cargo.toml")).exists())
}

/// The paths of Markdown files in a text, without URLs and globs. A leading `/` or `$variable/` is taken for the root.
fn mentions(text: &str) -> impl Iterator<Item = &str> {
    text.lines()
        .filter(|line| line.contains(".md"))
        .flat_map(|line| line.split(|c: char| !c.is_alphanumeric() && !"_-./$".contains(c)))
        .map(|word| word.trim_end_matches('.'))
        .filter(|word| is_page(word.as_ref()) && !word.starts_with("//"))
        .filter_map(|word| if word.starts_with(['/', '$']) { Some(word.split_once('/')?.1) } else { Some(word) })
}

fn is_page(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "md")
}

fn pages(folder: &str) -> Vec<PathBuf> {
    let pages: Vec<_> = files(folder.as_ref()).into_iter().filter(|file| is_page(file)).collect();
    assert!(!pages.is_empty(), "there are no pages in {folder:?}");
    pages
}

/// The project's files below a folder, as paths from the root.
pub(super) fn files(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(project(folder)).unwrap().map(Result::unwrap) {
        let (name, kind) = (entry.file_name().into_string().unwrap(), entry.file_type().unwrap());
        if name.starts_with('.') && name != ".ci" {
            continue;
        }
        if kind.is_file() {
            found.push(folder.join(name));
        } else if kind.is_dir() && !GENERATED.contains(&name.as_str()) {
            found.extend(files(&folder.join(name)));
        }
    }
    found
}

pub(super) fn read(path: impl AsRef<Path>) -> String {
    String::from_utf8_lossy(&fs::read(project(path)).unwrap()).into_owned()
}
