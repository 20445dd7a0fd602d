//! Kafka's own classes read what the mutator writes.

use crate::messages::mutator::mutants;
use crate::support::java;
use serde_json::{Value, json};

#[test]
#[ignore = "needs Kafka's classes"]
fn kafka_reads_mutants_of_every_api_and_version() {
    let mut questions = Vec::new();
    for (message, version, body) in mutants(50).into_iter().step_by(7) {
        if message.schema().api_key.unwrap().kafka_versions().is_some_and(|versions| versions.contains(&version)) {
            questions.push(json!({ "message": message.name(), "version": version, "hex": hex::encode(body) }));
        }
    }
    let answers = java::answers_of("4.4", "Oracle.java", &questions);
    assert!(questions.len() > 4000 && answers.lines().count() == questions.len());
    for (question, answer) in questions.iter().zip(answers.lines()) {
        let answer: Value = serde_json::from_str(answer).unwrap();
        assert!(answer["ok"] == true && answer["rest"] == 0, "{question}: {answer}");
    }
}
