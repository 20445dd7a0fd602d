//! Trees fit the width of a terminal, and show everything that they show in a file.

use crate::common::{golden, share_fetch_response};
use kafka_view_cli::testing::{Command, Text};
use ratatui::text::Span;

const EXPLAIN: &str = "explain --response ShareFetch --version 1 -";
const COMMANDS: [&str; 3] = [EXPLAIN, "schema ShareFetch --version 1", "diff Fetch:4 Fetch:17"];
const WIDTHS: [usize; 9] = [50, 60, 71, 72, 80, 100, 120, 160, 200];

/// The output of a command, with the README's response as its input.
fn output(command: &str, width: Option<usize>, colour: bool) -> String {
    let input = share_fetch_response();
    let parsed = Command::parse(command.split(' ')).unwrap();
    let mut out = Vec::new();
    let mut text = Text { out: &mut out, colour, width };
    let result = parsed.execute(&mut input.as_slice(), &mut text, &mut std::io::sink());
    assert_eq!(result.is_err(), command.starts_with("diff"), "{command}");
    String::from_utf8(out).unwrap()
}

/// The trees in an output, without white space and vertical lines.
fn content(output: &str) -> String {
    let trees = output.split_once("at     size").map_or(output, |(_grid, tree)| tree);
    trees.replace([' ', '\n', '│'], "")
}

#[test]
fn trees_fit_and_lose_nothing() {
    for command in COMMANDS {
        let expected = content(&output(command, None, false));
        for width in WIDTHS {
            let shown = anstream::adapter::strip_str(&output(command, Some(width), true)).to_string();
            for line in shown.lines() {
                assert!(Span::raw(line).width() <= width, "{command}, {width} columns: {line}");
            }
            assert_eq!(content(&shown), expected, "{command}, {width} columns");
        }
    }
}

#[test]
fn a_terminal_that_is_narrower_than_the_branches_loses_nothing() {
    for width in [0, 1, 20] {
        assert_eq!(content(&output(EXPLAIN, Some(width), false)), content(&output(EXPLAIN, None, false)));
    }
}

#[test]
fn a_narrow_terminal_has_short_rows_of_bytes_and_meanings_below_names() {
    golden("explain-60-columns.txt", &output(EXPLAIN, Some(60), false));
}
