// Reads the events of a timeline from the page. Each has `kind`, `ns`, `end`, `style`, `label`, `text` and `lines`,
// and `node` unless it concerns the whole run.

// All events in order of time, the names of nodes by their index, and the times of all violations.
async function readEvents(root, end) {
  const names = new Map($$('.controls option', root).slice(1).map((option, node) => [node, option.text]));
  const columns = await unpack($('.columns', root).textContent);
  const violating = new Set(columns.violations.map(([, id]) => id));
  const run = { end, violating, servers: Number(root.dataset.servers) };
  const operations = columns.labels.map((_, row) => operationOfRow(columns, row, run));
  for (const [client, name] of clientNames(columns)) {
    if (!names.has(run.servers + client)) names.set(run.servers + client, name);
  }
  const events = operations.concat($$('.events tbody tr', root).map(eventOfRow));
  return { names, violations: columns.violations.map(([ns]) => ns), events: events.sort((a, b) => a.ns - b.ns) };
}

// A recorded history has no names. Anomalies speak of processes, so a session with only one has its name.
function clientNames({ client: clients, process: processes }) {
  const names = new Map();
  clients.forEach((client, row) => {
    const name = `process ${processes[row]}`;
    names.set(client, (names.get(client) ?? name) === name ? name : `session ${client}`);
  });
  return names;
}

function eventOfRow(row) {
  const number = name => name in row.dataset ? Number(row.dataset[name]) : undefined;
  const [label, text, lines = ''] = [...row.cells[3].children].map(part => part.textContent);
  return {
    kind: row.cells[2].textContent,
    ns: number('ns'),
    end: number('end') ?? number('ns'),
    node: number('node'),
    receiver: number('receiver'),
    operations: row.dataset.operations?.split(' ').map(Number) ?? [],
    style: row.className,
    isMarked: 'cause' in row.dataset,
    label,
    text,
    lines,
  };
}

function operationOfRow(columns, row, run) {
  const ns = columns.invoke[row] * 1e3, isOpen = columns.took[row] === 0;
  const style = ['ok', 'fail', 'info'][columns.outcome[row]];
  const isMarked = run.violating.has(columns.id[row]);
  const outcome = { ok: 'succeeded', fail: 'failed', info: 'outcome unknown' }[style];
  return {
    kind: 'operation',
    id: columns.id[row],
    ns,
    end: isOpen ? run.end : ns + (columns.took[row] - 1) * 1e3,
    isOpen,
    node: run.servers + columns.client[row],
    style,
    label: columns.labels[row],
    isMarked,
    text: isMarked ? '(violation)' : '',
    lines: `${outcome}\nin the history file: id ${columns.id[row]}, process ${columns.process[row]}\n${columns.details[row]}`,
  };
}

// See columns.rs for the format.
async function unpack(text) {
  const bytes = await inflate(text);
  let place = bytes.indexOf(10) + 1;
  const head = JSON.parse(new TextDecoder().decode(bytes.subarray(0, place)));
  const next = () => {
    let number = 0;
    for (let factor = 1; ; factor *= 128) {
      number += (bytes[place] & 127) * factor;
      if (bytes[place++] < 128) return number;
    }
  };
  for (const name of head.columns) head[name] = new Float64Array(head.labels.length).map(next);
  return { ...head, invoke: summed(head.invoke), id: summed(head.id) };
}

function summed(zigzags) {
  let sum = 0;
  return zigzags.map(step => sum += step % 2 ? -(step + 1) / 2 : step / 2);
}
