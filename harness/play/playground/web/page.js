// Lets the user choose or edit a scenario, and answers the requests of the sandbox's script from a worker.
/* exported wrackTransport */

const wrackTransport = (() => {
  const bundle = JSON.parse(document.getElementById('bundle').textContent);
  const form = document.getElementById('chooser');
  const status = document.getElementById('chooser-status');
  const mistakes = document.getElementById('mistakes');
  const fields = form.elements;
  const worker = new Worker(URL.createObjectURL(new Blob([bundle.worker], { type: 'text/javascript' })));
  let announceSandbox;
  const firstSandbox = new Promise(resolve => { announceSandbox = resolve; });
  let calls = Promise.resolve();
  let opening = 0;

  function call(message) {
    calls = calls.then(() => new Promise(resolve => {
      const { port1, port2 } = new MessageChannel();
      port1.onmessage = event => {
        port1.close();
        resolve(event.data);
      };
      worker.postMessage(message, [port2]);
    }));
    return calls;
  }

  function showMistakes(text) {
    status.textContent = '';
    mistakes.textContent = text ?? '';
    mistakes.hidden = !text;
  }

  async function openScenario() {
    const choice = {
      path: `${fields.scenario.value}.toml`,
      text: fields.text.value,
      variant: fields.variant.value,
      seed: fields.seed.value.trim(),
    };
    opening += 1;
    status.textContent = 'Running…';
    const answer = await call({ open: { choice } });
    opening -= 1;
    if (opening === 0) showMistakes(answer.problem);
    if (answer.problem) return;
    fields.variant.replaceChildren(...answer.variants.map(name => new Option(name, name, false, name === answer.variant)));
    // The selected node may not exist in this scenario. Submitting the view also refreshes the page.
    const view = document.getElementById('view');
    view.reset();
    view.requestSubmit();
    announceSandbox();
  }

  function resetToBuiltIn() {
    fields.text.value = bundle.scenarios[fields.scenario.selectedIndex].text;
    fields.variant.replaceChildren();
    fields.seed.value = '';
  }

  async function start() {
    fields.scenario.replaceChildren(...bundle.scenarios.map(({ name }) => new Option(name, name)));
    resetToBuiltIn();
    const { problem } = await call({ load: bundle.module });
    if (problem) showMistakes(problem);
    else openScenario();
  }

  worker.addEventListener('error', () => showMistakes('The simulator could not start, because this browser did not run its worker.'));
  form.addEventListener('submit', event => {
    event.preventDefault();
    openScenario();
  });
  fields.variant.addEventListener('change', openScenario);
  fields.scenario.addEventListener('change', () => {
    resetToBuiltIn();
    openScenario();
  });
  start();

  return async request => {
    await firstSandbox;
    const { response, problem } = await call({ ask: { request, real_ms: Math.round(performance.now()) } });
    if (problem) throw new Error(problem);
    return response;
  };
})();
