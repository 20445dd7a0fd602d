//! With the README's features for a server, all four codecs compress and decompress.
//!
//! `server FOLDER` saves the payloads there, for `microcontroller.rs`.

use kafka_view::compression::{Codec, append_decompressed, compress};
use std::{env, fs, path::PathBuf};

fn main() {
    let folder = PathBuf::from(env::args_os().nth(1).expect("usage: server FOLDER"));
    fs::create_dir_all(&folder).unwrap();
    let text = "sensor-1 21.5\n".repeat(200).into_bytes();
    fs::write(folder.join("text"), &text).unwrap();
    for (name, codec) in [("gzip", Codec::Gzip), ("snappy", Codec::Snappy), ("lz4", Codec::Lz4), ("zstd", Codec::Zstd)]
    {
        let mut payload = vec![0; text.len() / 2];
        let len = compress(codec, &text, &mut payload).expect(name);
        let mut decompressed = Vec::new();
        append_decompressed(codec, &payload[..len], text.len(), &mut decompressed).expect(name);
        assert_eq!(decompressed, text, "{name}");
        fs::write(folder.join(name), &payload[..len]).unwrap();
    }
}
