// Witnesses that `record` cannot write, because it cannot name a type. One per line.
const _: () = { fn f(x: &kafka_view_cli::tap::View, frame: &mut ratatui::Frame<'_>) { x.draw(frame) } }; // kafka_view_cli::tap::View::draw
const _: () = { fn f(x: &mut kafka_view_cli::tap::View, key: ratatui::crossterm::event::KeyEvent) -> bool { x.key(key) } }; // kafka_view_cli::tap::View::key
