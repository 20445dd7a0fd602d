//! Finds the parts of a text that markup sets apart: fenced blocks, and a command after a shell prompt.

/// A fenced block of Markdown.
pub(super) struct Block<'a> {
    /// The number of its first line.
    pub(super) line: usize,
    /// The last line of prose before it.
    pub(super) introduction: &'a str,
    pub(super) text: &'a str,
}

/// Returns the fenced blocks of a text, or none if the text is just one block.
pub(super) fn fenced(text: &str) -> impl Iterator<Item = Block<'_>> {
    let (mut end, mut introduction) = (0, "");
    // The line number and the offset at which the open block begins.
    let mut open: Option<(usize, usize)> = None;
    let mut is_first = true;
    (1..).zip(text.split_inclusive('\n')).filter_map(move |(number, line)| {
        let start = end;
        end += line.len();
        let is_blank = |text: &str| text.trim_matches(|c: char| c == '>' || c.is_whitespace()).is_empty();
        let Some((first_line, from)) = open else {
            if is_fence(line) {
                open = Some((number + 1, end));
            } else if !is_blank(line) {
                introduction = line;
            }
            return None;
        };
        // The last fence may be missing.
        let to = if is_fence(line) { start } else { Some(end).filter(|&end| end == text.len())? };
        open = None;
        let is_alone = std::mem::take(&mut is_first) && introduction.is_empty() && is_blank(text.get(end..)?);
        let block =
            Block { line: first_line, introduction: std::mem::take(&mut introduction), text: text.get(from..to)? };
        (!is_alone).then_some(block)
    })
}

fn is_fence(line: &str) -> bool {
    let line = line.trim_start_matches(['>', ' ', '\t']).trim_end();
    let language = ["```", "~~~"].iter().find_map(|fence| line.strip_prefix(fence));
    language.is_some_and(|it| it.trim_start_matches(['`', '~', ' ']).chars().all(char::is_alphanumeric))
}

/// Returns the command after the prompt that a text begins with.
pub(super) fn command(text: &str) -> Option<&str> {
    text.lines().take(2).find_map(|line| line.trim_start_matches(['>', ' ']).strip_prefix("$ "))
}
