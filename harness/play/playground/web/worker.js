// Runs the simulator outside of the page's thread. The page sends one message at a time, and starts with the module.
/* global Simulator */

let module;
let simulator;
// The argument of `open` that restores the current sandbox.
let session;

async function load(base64) {
  const text = atob(base64);
  const bytes = new Uint8Array(text.length).map((_, index) => text.charCodeAt(index));
  const unpacked = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'));
  module = await WebAssembly.compile(await new Response(unpacked).arrayBuffer());
  simulator = await Simulator.start(module);
  return {};
}

async function call(message) {
  try {
    const answer = simulator.call(message);
    if (message.open && !answer.problem) session = message.open;
    if (answer.record) session.record = answer.record;
    return answer;
  } catch (error) {
    return recover(message, error);
  }
}

// A panic aborts the instance, so a new instance repeats the moves that had succeeded.
async function recover(message, error) {
  const problem = `The simulator crashed, so your last change was not applied: ${error.message}`;
  simulator = await Simulator.start(module);
  if (session) simulator.call({ open: session });
  if (!message.ask) return { problem };
  const { response } = simulator.call({ ask: { ...message.ask, request: {} } });
  return { response: { ...response, problem } };
}

self.addEventListener('message', async ({ data, ports: [port] }) => {
  try {
    port.postMessage(await (data.load ? load(data.load) : call(data)));
  } catch (error) {
    port.postMessage({ problem: `The simulator does not work: ${error.message}` });
  }
});
