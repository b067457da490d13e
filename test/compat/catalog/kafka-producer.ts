import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { Program } from '../../support/program.js';
import { SMALL_JVM, unpackJars } from './jar.js';

/** Consumer groups of the default size would triple the time that each broker takes to start. */
export const FEW_PARTITIONS = 'properties=offsets.topic.num.partitions=3,num.partitions=3';

/** Kafka's VerifiableProducer, which sends 0, 1, 2, … to `numbers` with acks=all, and prints what became of each. */
export function startProducer(
  dir: string,
  bootstrap: string,
  password: string,
  certificate: string,
): Program {
  const config = path.join(dir, 'producer.properties');
  const trusted = path.join(dir, 'kafka.pem');
  writeFileSync(trusted, certificate);
  const login = `org.apache.kafka.common.security.plain.PlainLoginModule required username="kafka" password="${password}";`;
  const settings = [
    'retries=1000',
    'enable.idempotence=true',
    'security.protocol=SASL_SSL',
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${trusted}`,
    'ssl.endpoint.identification.algorithm=',
    'sasl.mechanism=PLAIN',
  ];
  writeFileSync(config, [...settings, `sasl.jaas.config=${login}`].join('\n'));
  const flags = `--bootstrap-server ${bootstrap} --topic numbers --acks -1 --throughput 10 --producer.config`;
  const main = ['org.apache.kafka.tools.VerifiableProducer', ...flags.split(' '), config];
  return new Program('java', [...SMALL_JVM, '-cp', unpackJars(dir, 'kafka'), ...main]);
}

export function acknowledged({ lines }: Program): string[] {
  return lines
    .filter((line) => line.includes('"producer_send_success"'))
    .map((line) => (JSON.parse(line) as { value: string }).value);
}
