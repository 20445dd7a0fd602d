//! Shortens two values to the parts that show their difference.

/// The parts of two texts that fit into their columns. Long texts begin shortly before their first difference.
pub(super) fn excerpts(texts: &[String; 2]) -> [String; 2] {
    const SHOWN: usize = 40;
    const BEFORE: usize = 8;
    let [a, b] = texts;
    let same =
        if a.is_empty() || b.is_empty() { 0 } else { a.chars().zip(b.chars()).take_while(|(a, b)| a == b).count() };
    texts.each_ref().map(|text| {
        let length = text.chars().count();
        if length <= SHOWN {
            return text.clone();
        }
        let from = same.saturating_sub(BEFORE).min(length.saturating_sub(SHOWN));
        let shown: String = text.chars().skip(from).take(SHOWN).collect();
        let (front, back) = (from > 0, from.saturating_add(SHOWN) < length);
        format!("{}{shown}{}", if front { "…" } else { "" }, if back { "…" } else { "" })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excerpts_show_the_difference() {
        let long = |end: &str| format!("{}{end}", "x".repeat(100));
        let [a, b] = excerpts(&[long("1"), long("2")]);
        assert_eq!((a.as_str(), b.as_str()), (&*format!("…{}1", "x".repeat(39)), &*format!("…{}2", "x".repeat(39))));
        assert_eq!(excerpts(&["1".to_owned(), String::new()]), ["1".to_owned(), String::new()]);
        let [a, _] = excerpts(&[long(""), "y".to_owned()]);
        assert_eq!(a, format!("{}…", "x".repeat(40)));
    }
}
