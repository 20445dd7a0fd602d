// KafkaJS sends each line of its input as a record, and prints it once it is confirmed. spool.sh describes the lines and the records.
//
// node lines.mjs BOOTSTRAP TOPIC [group|transaction]     with the last argument, it tries that instead
import { createInterface } from 'node:readline';
import kafkajs from 'kafkajs';

const [bootstrap, topic, role] = process.argv.slice(2);
const kafka = new kafkajs.Kafka({ brokers: [bootstrap], logLevel: kafkajs.logLevel.NOTHING });

async function sendLines() {
  const producer = kafka.producer(role === 'transaction' ? { transactionalId: 'transaction' } : {});
  await producer.connect();
  if (role === 'transaction') await producer.transaction();
  const offsets = [];
  for await (const line of createInterface({ input: process.stdin })) {
    const [source, key, timestamp] = line.split(' ');
    // KafkaJS cannot write a null header.
    const headers = { source, empty: '' };
    const [result] = await producer.send({ topic, messages: [{ key, value: line, timestamp, headers }] });
    offsets.push(Number(result.baseOffset));
    console.log(line);
  }
  await producer.disconnect();
  console.error(`offsets ${Math.min(...offsets)} to ${Math.max(...offsets)}`);
}

async function join() {
  const consumer = kafka.consumer({ groupId: 'group' });
  const crash = new Promise((_, reject) => consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error)));
  await consumer.connect();
  await consumer.subscribe({ topic });
  await Promise.all([consumer.run({ eachMessage: async () => process.exit(0) }), crash]);
}

(role === 'group' ? join() : sendLines()).catch((error) => {
  console.error(error.message);
  process.exit(1);
});
