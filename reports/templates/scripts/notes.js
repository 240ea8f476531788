// Keeps what people type in the storage of this browser, and in the page itself for saving and printing. The
// pages of a game day in one folder share their notes.
function keepNotes() {
  const fields = $$('textarea, .actions input, td input[type=checkbox]');
  const day = document.querySelector('[data-day]')?.dataset.day;
  const key = 'wrack notes ' + (day ? location.pathname.replace(/[^/]*$/, day) : location.pathname);
  const read = () => { try { return JSON.parse(localStorage.getItem(key)) || {}; } catch { return {}; } };
  const write = notes => { try { localStorage.setItem(key, JSON.stringify(notes)); } catch { /* not allowed: the page still keeps them until it is closed */ } };
  const notes = read();
  const name = field => field.id || field.getAttribute('aria-label');
  const reflect = field => {
    if (field.type === 'checkbox') field.toggleAttribute('checked', field.checked);
    else if (field.tagName === 'INPUT') field.setAttribute('value', field.value);
    else { field.textContent = field.value; field.rows = Math.max(field.rows, field.value.split('\n').length); }
  };
  fields.forEach(field => {
    const kept = notes[name(field)];
    if (kept !== undefined) { if (field.type === 'checkbox') field.checked = kept; else field.value = kept; reflect(field); }
    const keep = () => {
      write(Object.assign(read(), { [name(field)]: field.type === 'checkbox' ? field.checked : field.value }));
      reflect(field);
    };
    field.addEventListener('input', keep);
    if (!('times' in field.dataset)) return;
    const stamp = () => { field.setRangeText(new Date().toTimeString().slice(0, 8) + ' ', field.selectionStart, field.selectionEnd, 'end'); field.focus(); keep(); };
    const button = html('button', { type: 'button', class: 'stamp' }, 'Insert time (Alt+T)');
    button.addEventListener('click', stamp);
    field.addEventListener('keydown', event => { if (event.altKey && event.code === 'KeyT') { event.preventDefault(); stamp(); } });
    field.after(button);
  });
}

keepNotes();
