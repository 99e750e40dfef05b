// A server for the page with a fleet that tests make up. It answers like `qonnect console`.
// `node serve.mjs [demo|priced|doubtful|large|incident|hostile|empty] [PORT]` serves one to look at.
import { createServer } from 'node:http';
import { readFile } from 'node:fs/promises';
import { extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import * as fleets from './fleets.mjs';

const page = new URL('../../reconciler/src/console/page/', import.meta.url);
const types = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};
const headers = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cache-Control': 'no-store',
};

/** Decodes a part of a path. One that is not valid stays as it is. */
function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** Serves a fleet on loopback, and returns how to change it. */
export async function serve(fleet, port = 0) {
  const readers = new Set();
  let connection = { lead: 'http://127.0.0.1:7480', reached: true, since: new Date().toISOString(), message: '' };
  const write = (reader, event, data) => reader.write(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`);

  const server = createServer(async (request, response) => {
    const url = new URL(request.url, 'http://localhost');
    const [top, kind, ...rest] = url.pathname.slice(1).split('/').map(decode);
    const answer = (body, status = 200) => {
      response.writeHead(status, { ...headers, 'Content-Type': 'application/json' });
      response.end(JSON.stringify(body));
    };
    const found = (body, what) =>
      body
        ? answer(body)
        : answer(
            { reason: 'NotFound', message: `There is no ${what}. \`qonnect get apps\` lists the applications.` },
            404,
          );
    if (request.method !== 'GET')
      return answer({ reason: 'MethodNotAllowed', message: 'The console only reads.' }, 405);
    if (top === 'api') {
      if (kind === 'changes') {
        response.writeHead(200, { ...headers, 'Content-Type': 'text/event-stream' });
        write(response, 'connection', connection);
        for (const [list, changed] of Object.entries(fleet.lists))
          write(response, 'list', { list, complete: true, changed, deleted: [] });
        readers.add(response);
        response.on('close', () => readers.delete(response));
        return;
      }
      if (kind === 'explain') return found(fleet.explain(rest[0]), `application ${rest[0]}`);
      if (kind === 'applications') return found(fleet.details(rest[0]), `application ${rest[0]}`);
      if (kind === 'what-if') return answer(fleet.whatIf(url.searchParams));
      if (kind === 'samples') return answer({ items: fleet.history });
      return answer({ reason: 'NotFound', message: 'There is no such question.' }, 404);
    }
    const name = top === 'assets' ? kind : 'index.html';
    try {
      const body = await readFile(new URL(name, page));
      response.writeHead(200, { ...headers, 'Content-Type': types[extname(name)] });
      response.end(body);
    } catch {
      answer({ reason: 'NotFound', message: `There is no file ${name}.` }, 404);
    }
  });
  await new Promise((ready) => server.listen(port, '127.0.0.1', ready));

  return {
    url: `http://127.0.0.1:${server.address().port}`,
    /** Changes items of a list by their key, for all who look. */
    change(list, changed, deleted = []) {
      const items = new Map(fleet.lists[list].map((item) => [item.key, item]));
      for (const key of deleted) items.delete(key);
      for (const item of changed) items.set(item.key, item);
      fleet.lists[list] = [...items.values()];
      for (const reader of readers) write(reader, 'list', { list, complete: false, changed, deleted });
    },
    /** Says whether the server hears a lead. */
    connect(next) {
      connection = { ...connection, ...next };
      for (const reader of readers) write(reader, 'connection', connection);
    },
    async stop() {
      server.closeAllConnections();
      await new Promise((done) => server.close(done));
    },
  };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [fleet = 'demo', port = '7490'] = process.argv.slice(2);
  console.log((await serve(fleets[fleet](), Number(port))).url);
}
