//! A bar chart of the time that each library takes to consume ShareFetch and to read OffsetFetch.
//!
//! This crate's bars are `ShareDelivery` and `committed_offsets`. Each bar is the best of the runs.

use crate::figure::Figure;
use crate::results::{
    CODECS, MANY_PARTITIONS, OFFSET_FETCH, ONE_PARTITION, Results, SMALL_BATCHES, compressed_share_fetch,
};
use anyhow::Result;
use plotters::coord::Shift;
use plotters::prelude::*;
use plotters::style::text_anchor::{HPos, Pos, VPos};

const BLUE: RGBColor = RGBColor(0x09, 0x69, 0xda);
const LIGHT_BLUE: RGBColor = RGBColor(0x80, 0xbc, 0xff);
const GRAY: RGBColor = RGBColor(0xaf, 0xb8, 0xc1);

/// A way, its label and its color.
type Bar = (&'static str, &'static str, RGBColor);

const PEERS: [Bar; 4] = [
    ("krabka", "krabka-protocol", GRAY),
    ("kafka-protocol", "kafka-protocol", GRAY),
    ("franz-go", "franz-go (Go)", GRAY),
    ("Java", "Apache Kafka (Java)", GRAY),
];
const NATIVE: Bar = ("native", "kafka-view, native", BLUE);
const PORTABLE: Bar = ("portable", "kafka-view, portable", LIGHT_BLUE);
const DELIVERY: Bar = ("ShareDelivery", "kafka-view", BLUE);
const COMMITTED_OFFSETS: Bar = ("committed_offsets", "kafka-view", BLUE);

// In pixels.
const SIZE: (u32, u32) = (960, 760);
const LABELS: i32 = 170;
const LONGEST_BAR: f64 = 220.0;
const LINE: i32 = 23;

pub fn svg(results: &Results) -> Result<String> {
    let mut svg = String::new();
    {
        let page = SVGBackend::with_string(&mut svg, SIZE).into_drawing_area();
        page.fill(&WHITE)?;
        let columns = page.split_evenly((1, 2));
        let areas = columns.iter().flat_map(|column| column.split_evenly((CODECS.len(), 1)));
        for (area, (title, workload, ours)) in areas.zip(panels()) {
            let bars = PEERS.into_iter().chain(ours).map(|bar| Ok((results.micros(&workload, bar.0)?, bar)));
            panel(&area, &title, bars.collect::<Result<_>>()?)?;
        }
        page.present()?;
    }
    Ok(svg)
}

/// The title, the workload and this crate's bars of each panel. The compressed batches fill the second column.
fn panels() -> impl Iterator<Item = (String, String, Vec<Bar>)> {
    let compressed = CODECS.map(|codec| {
        (
            format!("ShareFetch: 2,000 JSON records, {codec}"),
            compressed_share_fetch(codec, 2000),
            vec![NATIVE, PORTABLE],
        )
    });
    let plain = [
        ("ShareFetch: 100 records, uncompressed", ONE_PARTITION, DELIVERY),
        ("ShareFetch: 100 batches of one record", SMALL_BATCHES, DELIVERY),
        ("ShareFetch: 500 partitions of one record", MANY_PARTITIONS, DELIVERY),
        ("OffsetFetch: 1,000 partitions", OFFSET_FETCH, COMMITTED_OFFSETS),
    ];
    plain.into_iter().map(|(title, workload, bar)| (title.into(), workload.into(), vec![bar])).chain(compressed)
}

fn panel(area: &DrawingArea<SVGBackend<'_>, Shift>, title: &str, mut bars: Vec<(Figure, Bar)>) -> Result<()> {
    let style =
        |weight, side| TextStyle::from(("sans-serif", 17, weight).into_font()).pos(Pos::new(side, VPos::Center));
    area.draw_text(title, &style(FontStyle::Bold, HPos::Left), (16, LINE - 4))?;
    bars.sort_by(|a, b| a.0.lowest().total_cmp(&b.0.lowest()));
    let longest = bars.iter().map(|bar| bar.0.lowest()).fold(0.0, f64::max);
    for (line, (micros, (_, label, color))) in (2..).zip(bars) {
        let y = line * LINE;
        let end = LABELS + (LONGEST_BAR * micros.lowest() / longest) as i32;
        area.draw_text(label, &style(FontStyle::Normal, HPos::Right), (LABELS - 8, y))?;
        area.draw(&Rectangle::new([(LABELS, y - 8), (end, y + 8)], color.filled()))?;
        area.draw_text(&format!("{} µs", micros.lowest_text()), &style(FontStyle::Normal, HPos::Left), (end + 6, y))?;
    }
    Ok(())
}
