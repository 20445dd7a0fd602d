//! The live view: the summary above the latest messages.

use crate::traffic::summary::{COLUMNS, Group, Row, Summary};
use crate::value::safe;
use ratatui::Frame;
use ratatui::crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Modifier, Style};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Cell, Paragraph, Row as TableRow, Table};
use std::collections::VecDeque;

/// The number of messages to keep.
const MAX_LINES: usize = 10_000;

/// Maximum number of APIs or clients in the table. Their rows are formatted for every frame.
const MAX_ROWS: usize = 4096;

/// The number of characters by which an arrow key moves the messages, and the most in all.
const STEP: u16 = 20;
const MAX_LEFT: u16 = 1000;

/// The errors are in the last column.
const COLUMN_OF_ERRORS: usize = COLUMNS.len();

/// The columns that a narrow terminal does without, the first one first.
const LESS_IMPORTANT: [usize; 4] = [5, 6, 2, 3];

/// What the live view shows, and what the user has chosen.
pub struct View {
    /// What the tap connects.
    title: String,
    /// The number of open connections.
    connections: usize,
    /// The APIs and the clients.
    apis: Vec<Row>,
    clients: Vec<Row>,
    by: Group,
    /// The column to sort by. The first one has the names.
    column: usize,
    /// The number of characters of each message that are left of the screen.
    left: u16,
    /// The headings of the messages.
    headings: String,
    /// The latest messages, the newest one last.
    lines: VecDeque<Line<'static>>,
    /// The messages since the user has paused the view.
    paused: Option<VecDeque<Line<'static>>>,
    search: String,
    /// Whether the user is typing the text to search for.
    is_typing: bool,
}

impl View {
    /// A view without messages.
    #[must_use]
    pub fn new(title: &str) -> Self {
        View {
            title: title.to_owned(),
            connections: 0,
            apis: Vec::new(),
            clients: Vec::new(),
            by: Group::Api,
            column: 1,
            left: 0,
            headings: String::new(),
            lines: VecDeque::new(),
            paused: None,
            search: String::new(),
            is_typing: false,
        }
    }

    /// Does what a key says. Returns `false` if the user wants to quit.
    pub fn key(&mut self, key: KeyEvent) -> bool {
        if key.modifiers.contains(KeyModifiers::CONTROL) {
            return key.code != KeyCode::Char('c');
        }
        match key.code {
            KeyCode::Esc => (self.search, self.is_typing) = (String::new(), false),
            KeyCode::Enter => self.is_typing = false,
            KeyCode::Backspace if self.is_typing => drop(self.search.pop()),
            KeyCode::Char(char) if self.is_typing => self.search.push(char),
            KeyCode::Char('/') => (self.search, self.is_typing) = (String::new(), true),
            KeyCode::Left => self.left = self.left.saturating_sub(STEP),
            KeyCode::Right => self.left = self.left.saturating_add(STEP).min(MAX_LEFT),
            KeyCode::Char('q') => return false,
            KeyCode::Char('s') => {
                self.column = if self.column < COLUMNS.len() { self.column.saturating_add(1) } else { 0 }
            }
            KeyCode::Char(digit @ '1'..='9') => self.column = (digit as usize).saturating_sub('1' as usize),
            KeyCode::Char('c') | KeyCode::Tab => {
                self.by = if self.by == Group::Api { Group::Client } else { Group::Api };
            }
            KeyCode::Char(' ') => match self.paused.take() {
                Some(lines) => lines.into_iter().for_each(|line| self.add(line)),
                None => self.paused = Some(VecDeque::new()),
            },
            _ => {}
        }
        true
    }

    /// Shows the current summary, unless the view is paused.
    pub fn update(&mut self, summary: &Summary, headings: String, connections: usize) {
        if self.paused.is_none() {
            self.apis = summary.rows(Group::Api, MAX_ROWS);
            self.clients = summary.rows(Group::Client, MAX_ROWS);
            (self.headings, self.connections) = (headings, connections);
        }
    }

    /// Adds the line of a message, which may have colours.
    pub fn push(&mut self, line: &str) {
        self.add(coloured(line));
    }

    /// Adds a note.
    pub fn note(&mut self, note: &str) {
        self.add(Line::styled(safe(note).into_owned(), Color::Yellow));
    }

    fn add(&mut self, line: Line<'static>) {
        let lines = self.paused.as_mut().unwrap_or(&mut self.lines);
        if lines.len() == MAX_LINES {
            lines.pop_front();
        }
        lines.push_back(line);
    }

    /// Draws the view.
    pub fn draw(&self, frame: &mut Frame<'_>) {
        let rows = self.rows();
        let height = rows.len().saturating_add(1).min(usize::from(frame.area().height / 2));
        let heights = [1, 1, u16::try_from(height).unwrap_or(u16::MAX), 1, 1].map(Constraint::Length);
        let [title, _, table, _, headings, lines, help] =
            Layout::vertical(heights.into_iter().chain([Constraint::Fill(1), Constraint::Length(1)]))
                .areas(frame.area());
        frame.render_widget(self.title(), title);
        frame.render_widget(self.table(&rows, table.width), table);
        frame.render_widget(self.scrolled(Line::styled(self.headings.as_str(), HEADING)), headings);
        self.draw_lines(frame, lines);
        frame.render_widget(self.help(), help);
    }

    fn title(&self) -> Line<'_> {
        let count = if self.connections == 1 { "connection" } else { "connections" };
        let mut title = Line::from(vec![
            Span::styled(self.title.as_str(), Modifier::BOLD),
            Span::styled(format!(" · {} {count}", self.connections), Modifier::DIM),
        ]);
        if let Some(lines) = &self.paused {
            let at_least = if lines.len() == MAX_LINES { "at least " } else { "" };
            title.push_span(Span::styled(format!(" · paused, {at_least}{} new messages", lines.len()), Color::Yellow));
        }
        title
    }

    /// The rows of the table: those that contain the text, or all if none does.
    fn rows(&self) -> Vec<&Row> {
        let all = if self.by == Group::Api { &self.apis } else { &self.clients };
        let mut rows: Vec<_> = all.iter().filter(|row| self.is_found(&row.name)).collect();
        if rows.is_empty() {
            rows = all.iter().collect();
        }
        if let Some(column) = self.column.checked_sub(1) {
            rows.sort_by_key(|row| std::cmp::Reverse(row.cells.get(column).map(|(value, _)| *value)));
        } else {
            rows.sort_by(|a, b| a.name.cmp(&b.name));
        }
        rows
    }

    fn is_found(&self, text: &str) -> bool {
        self.search.is_empty() || text.to_lowercase().contains(&self.search.to_lowercase())
    }

    /// The table, with as many columns as fit.
    fn table(&self, rows: &[&Row], width: u16) -> Table<'_> {
        /// The spaces between two columns.
        const SPACES: u16 = 2;
        /// The width of the errors, which come last and may be cut.
        const ERRORS: u16 = 6;
        let name = if self.by == Group::Api { "API" } else { "client" };
        let headings: Vec<_> = [name].into_iter().chain(COLUMNS).collect();
        let cells = |row: &Row| -> Vec<String> {
            [&row.name].into_iter().chain(row.cells.iter().map(|(_, text)| text)).cloned().collect()
        };
        let rows: Vec<_> = rows.iter().map(|row| cells(row)).collect();
        let width_of = |at: usize, heading: &str| {
            let cells = rows.iter().filter_map(|row| row.get(at)).map(|text| text.chars().count());
            let widest = cells.chain([heading.chars().count()]).max().unwrap_or(0);
            if at == COLUMN_OF_ERRORS { ERRORS } else { u16::try_from(widest).unwrap_or(u16::MAX) }
        };
        let mut columns: Vec<_> =
            headings.iter().enumerate().map(|(at, heading)| (at, width_of(at, heading))).collect();
        for hidden in LESS_IMPORTANT {
            let needed =
                columns.iter().fold(0, |sum: u16, (_, width)| sum.saturating_add(*width).saturating_add(SPACES));
            if needed > width.saturating_add(SPACES) {
                columns.retain(|(at, _)| *at != hidden || *at == self.column);
            }
        }
        let cell = |at: usize, text: &str| {
            let line = Line::from(text.to_owned());
            Cell::from(if (1..COLUMNS.len()).contains(&at) { line.right_aligned() } else { line })
        };
        let header = columns.iter().zip(columns.iter().filter_map(|(at, _)| headings.get(*at)));
        let header = header.map(|((at, _), heading)| {
            let style = if *at == self.column { Style::new().add_modifier(Modifier::BOLD) } else { HEADING };
            cell(*at, heading).style(style)
        });
        let line = |row: &Vec<String>| {
            TableRow::new(columns.iter().map(|(at, _)| cell(*at, row.get(*at).map_or("", String::as_str))))
        };
        let widths = columns.iter().map(|&(at, width)| match at {
            COLUMN_OF_ERRORS => Constraint::Fill(1),
            _ => Constraint::Length(width),
        });
        Table::new(rows.iter().map(line), widths).header(TableRow::new(header)).column_spacing(SPACES)
    }

    /// Draws the latest messages that contain the text.
    fn draw_lines(&self, frame: &mut Frame<'_>, area: Rect) {
        let found = self.lines.iter().rev().filter(|line| self.search.is_empty() || self.is_found(&line.to_string()));
        let mut lines: Vec<_> = found.take(area.height.into()).collect();
        lines.reverse();
        for (line, area) in lines.into_iter().zip(area.rows()) {
            frame.render_widget(self.scrolled(line.clone()), area);
        }
    }

    fn scrolled<'l>(&self, line: Line<'l>) -> Paragraph<'l> {
        Paragraph::new(line).scroll((0, self.left))
    }

    fn help(&self) -> Line<'_> {
        if self.is_typing {
            return Line::from(format!("/{}▏", self.search));
        }
        let other = if self.by == Group::Api { "clients" } else { "APIs" };
        let pause = if self.paused.is_some() { "continue" } else { "pause" };
        let keys = [
            ("s", "sort"),
            ("1-9", "by column"),
            ("c", other),
            ("space", pause),
            ("/", "search"),
            ("←→", "scroll"),
            ("q", "quit"),
        ];
        let mut help = Line::default();
        for (key, what) in keys {
            help.push_span(Span::styled(key, Modifier::BOLD));
            help.push_span(Span::styled(format!(" {what}  "), Modifier::DIM));
        }
        if !self.search.is_empty() {
            help.push_span(Span::styled(format!("only with “{}”, Esc shows all", self.search), Color::Yellow));
        }
        help
    }
}

const HEADING: Style = Style::new().add_modifier(Modifier::DIM);

/// Converts the colours of a text for terminals.
fn coloured(text: &str) -> Line<'static> {
    let mut pieces = text.split("\x1b[");
    let mut spans = vec![Span::raw(pieces.next().unwrap_or_default().to_owned())];
    let mut style = Style::new();
    for piece in pieces {
        let Some((codes, text)) = piece.split_once('m') else { continue };
        for code in codes.split(';') {
            style = match code.parse() {
                Ok(2) => style.add_modifier(Modifier::DIM),
                Ok(31) => style.fg(Color::Red),
                Ok(32) => style.fg(Color::Green),
                Ok(33) => style.fg(Color::Yellow),
                Ok(94) => style.fg(Color::LightBlue),
                _ => Style::new(),
            };
        }
        spans.push(Span::styled(text.to_owned(), style));
    }
    spans.retain(|span| !span.content.is_empty());
    Line::from(spans)
}
