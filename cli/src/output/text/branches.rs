//! Draws the branches of a tree. A line's branch depends on later lines, so all depths are added first.

use std::collections::VecDeque;

/// The branches in front of a name, and in front of the wrapped lines below it.
pub(super) struct Branch {
    pub(super) first: String,
    pub(super) others: String,
}

impl Branch {
    /// The width of the branches in front of a name, in columns.
    pub(super) const fn width(depth: usize) -> usize {
        2 * depth
    }
}

/// The shape of a tree, in two bytes per line.
#[derive(Default)]
pub(super) struct Branches {
    /// The lines that were added but not taken yet.
    lines: VecDeque<Links>,
    /// The index of the latest line at each depth, down to the line that was added last.
    last_added: Vec<Option<usize>>,
    /// Whether a later line continues the branch at each depth, down to the line that was taken last.
    continues: Vec<bool>,
}

#[derive(Clone, Copy, Default)]
struct Links {
    has_children: bool,
    has_later_sibling: bool,
}

impl Branches {
    /// Adds the next line.
    pub(super) fn add(&mut self, depth: usize) {
        if let Some(previous) = self.lines.back_mut() {
            previous.has_children = depth >= self.last_added.len();
        }
        let sibling = self.last_added.get(depth).copied().flatten();
        if let Some(sibling) = sibling.and_then(|index| self.lines.get_mut(index)) {
            sibling.has_later_sibling = true;
        }
        self.last_added.resize(depth, None);
        self.last_added.push(Some(self.lines.len()));
        self.lines.push_back(Links::default());
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Returns the branch of the next line. All lines must have been added.
    pub(super) fn take(&mut self, depth: usize) -> Branch {
        let links = self.lines.pop_front().unwrap_or_default();
        let guide = |continues: bool| if continues { "│ " } else { "  " };
        self.continues.resize(depth, false);
        // The outermost lines have no branches.
        let mut first: String = self.continues.iter().skip(1).copied().map(guide).collect();
        let mut others = first.clone();
        if depth > 0 {
            first += if links.has_later_sibling { "├─" } else { "└─" };
            others += guide(links.has_later_sibling);
        }
        if links.has_children {
            others += "│";
        }
        self.continues.push(links.has_later_sibling);
        Branch { first, others }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn branches_hang_together() {
        let depths = [0, 1, 2, 2, 1, 2];
        let mut branches = Branches::default();
        depths.iter().for_each(|&depth| branches.add(depth));
        let branches = depths.map(|depth| branches.take(depth));
        assert_eq!(branches.each_ref().map(|branch| &branch.first), ["", "├─", "│ ├─", "│ └─", "└─", "  └─"]);
        assert_eq!(branches.each_ref().map(|branch| &branch.others), ["│", "│ │", "│ │ ", "│   ", "  │", "    "]);
    }
}
