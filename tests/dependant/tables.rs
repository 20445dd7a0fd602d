//! Prints the tables of all messages, so that two builds can be compared.

use kafka_view::messages::Message;

fn main() {
    for message in Message::all() {
        let schema = message.schema();
        let names = message.names();
        println!("{message:?}: {:?} {:?} {:?}", schema.kind, schema.api_key, names.listeners);
        println!("versions {:?}, flexible from {:?}", schema.versions(), schema.flexible_from());
        for struct_id in schema.struct_ids() {
            let info = names.struct_info(struct_id).unwrap();
            let fields = schema.fields(struct_id);
            assert_eq!(fields.len(), info.fields.len());
            println!("struct {struct_id}, {}: {}", info.name, info.about);
            for (field, info) in fields.iter().zip(info.fields) {
                println!("{} = {:?}: {}", info.name, info.default, info.about);
                println!("{field:?} {:?}", (info.is_ignorable, info.is_map_key, info.entity_type, info.secret));
            }
        }
    }
}
