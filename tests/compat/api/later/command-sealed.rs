// Witnesses that `record` cannot write, because it cannot name a type. One per line.
const _: () = { fn f(x: &kafka_view_cli::tap::View, frame: &mut ratatui::Frame<'_>) { x.draw(frame) } }; // kafka_view_cli::tap::View::draw
const _: () = { fn f(x: &mut kafka_view_cli::tap::View, key: ratatui::crossterm::event::KeyEvent) -> bool { x.key(key) } }; // kafka_view_cli::tap::View::key
// Witnesses that `record` cannot write, because a type is unsized or has only a hidden name. One per line.
const _: () = { fn f<'a, 'e>(x: &'a mut kafka_view_cli::conversation::Each<'e>) -> &'a mut (dyn FnMut(kafka_view_cli::conversation::Entry<'_>) -> std::io::Result<()> + 'e) { x } }; // kafka_view_cli::conversation::Each
const _: () = { fn f(x: kafka_view_cli::explain::rows::Rows) -> kafka_view_cli::explain::rows::Rows { kafka_view_cli::explain::rows::Rows::within(x.budget) } }; // kafka_view_cli::explain::rows::Rows::within
const _: () = { fn f(x: kafka_view_cli::explain::rows::Rows, input: &[u8], start: usize, what: kafka_view_cli::explain::What, starts_with: kafka_view_cli::explain::StartsWith) -> kafka_view_cli::explain::Explained { kafka_view_cli::explain::explain_within(&x.budget, input, start, what, starts_with) } }; // kafka_view_cli::explain::explain_within
