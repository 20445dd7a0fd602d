//! Runs the live view on the terminal.

use super::event::{Event, TICK};
use super::observer::Observer;
use super::view::View;
use crate::output::text::Text;
use crate::traffic::Traffic;
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use ratatui::crossterm::event::{self, Event as Input};
use ratatui::crossterm::execute;
use ratatui::crossterm::terminal::{EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode};
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

/// Shows the live view until the user quits.
pub fn run(
    title: &str,
    traffic: &mut Traffic,
    observer: &mut Observer,
    events: &Receiver<Event>,
    must_end: &AtomicBool,
    text: &mut Text<'_>,
) -> io::Result<()> {
    let colour = text.colour;
    let out: &mut dyn Write = &mut *text.out;
    let mut terminal = Terminal::new(CrosstermBackend::new(out))?;
    enable_raw_mode()?;
    execute!(terminal.backend_mut(), EnterAlternateScreen)?;
    let result = show(title, traffic, observer, events, must_end, &mut terminal, colour);
    execute!(terminal.backend_mut(), LeaveAlternateScreen)?;
    disable_raw_mode()?;
    result
}

fn show(
    title: &str,
    traffic: &mut Traffic,
    observer: &mut Observer,
    events: &Receiver<Event>,
    must_end: &AtomicBool,
    terminal: &mut Terminal<CrosstermBackend<&mut dyn Write>>,
    colour: bool,
) -> io::Result<()> {
    let (mut view, mut line) = (View::new(title), Vec::new());
    let mut next = Instant::now();
    while !must_end.load(Ordering::Relaxed) {
        // Events come first until it is time to draw.
        if let Ok(event) = events.recv_timeout(next.saturating_duration_since(Instant::now())) {
            if let Event::Note(note) = &event {
                view.note(note);
            }
            observer.take(event, &mut |peers, observation| {
                line.clear();
                traffic.observe(peers, observation, &mut Text { out: &mut line, colour, width: None })?;
                // The headings and the date come before the first line.
                if let Some(line) = String::from_utf8_lossy(&line).lines().last() {
                    view.push(line);
                }
                Ok(())
            })?;
        }
        if Instant::now() < next {
            continue;
        }
        while event::poll(Duration::ZERO)? {
            match event::read()? {
                Input::Key(key) if key.is_press() && !view.key(key) => return Ok(()),
                _ => {}
            }
        }
        view.update(traffic.summary(), traffic.headings(), observer.open());
        terminal.draw(|frame| view.draw(frame))?;
        next = Instant::now().checked_add(TICK).unwrap_or(next);
    }
    Ok(())
}
