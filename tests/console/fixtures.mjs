// Tests the page with fleets that a real one hardly shows: `node --test fixtures.mjs`.
import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { barriers, open, settled, start } from './browser.mjs';
import { check } from './check.mjs';
import * as fleets from './fleets.mjs';
import { serve } from './serve.mjs';
import { size } from './size.mjs';

/** The largest size of the whole page. */
const SIZE_KB = 150;

let browser;
before(async () => (browser = await start()));
after(() => browser.close());

/** Runs a test with a server, which ends with it. */
const withFleet = (name, fleet, run) =>
  test(name, async () => {
    const server = await serve(fleet());
    try {
      await run(server);
    } finally {
      await server.stop();
    }
  });

const text = (page, selector) => page.locator(selector).first().innerText();

withFleet('a person finds each view by its address and by keyboard', fleets.demo, (server) =>
  check(browser, server.url),
);

withFleet('a fleet with problems is as accessible', fleets.middle, (server) => check(browser, server.url));

withFleet('texts of strangers are shown and run nothing', fleets.hostile, async (server) => {
  const page = await open(browser, server.url);
  const application = encodeURIComponent('javascript:window.hacked=1');
  const component = encodeURIComponent('<img src=x onerror="window.hacked=1"><script>window.hacked=1</script>');
  const addresses = [
    '/',
    '/?needs=all',
    '/?show=list',
    `/?cluster=${component}`,
    '/why',
    `/why/${application}/${component}?filter=${component}`,
    '/applications',
    `/applications/${application}`,
    `/what-if?drain=${component}`,
    '/moves',
    '/timeline',
    '/cost?by=region',
    `/${component}`,
    '/%E0%A4%A',
  ];
  for (const address of addresses) {
    await page.goto(server.url + address);
    await page.waitForSelector('main h1, main .empty');
    await page.waitForFunction(() => !document.querySelector('main .loading'));
    const links = await page.$$eval('a', (all) => all.map((link) => link.href));
    assert.deepEqual(
      links.filter((link) => !link.startsWith(`${server.url}/`)),
      [],
      address,
    );
    assert.equal(
      await page.evaluate(() => document.querySelectorAll('main img, main script, main b b').length),
      0,
      address,
    );
  }
  await page.goto(`${server.url}/timeline`);
  assert.match(await text(page, 'main tbody'), /<script>window\.hacked=1<\/script>/);
  assert.equal(await page.evaluate(() => globalThis.hacked), undefined);
  assert.deepEqual(page.problems, []);
  await page.context().close();
});

withFleet('commands quote names that a shell would run', fleets.hostile, async (server) => {
  const page = await open(browser, `${server.url}/?needs=all`);
  await settled(page);
  const commands = await page.$$eval('[data-command]', (all) => all.map((command) => command.dataset.command));
  const risky = commands.filter((command) => command.includes('<'));
  assert.ok(risky.length > 0);
  for (const command of risky) assert.match(command, /^qonnect [\w -]+ '[^']*'( --to CLUSTER --dry-run)?$/);
  await page.context().close();
});

withFleet('an empty fleet shows the next command on each view', fleets.empty, async (server) => {
  const page = await open(browser, server.url);
  for (const [address, command] of [
    ['/', 'qonnect cluster add'],
    ['/why', 'qonnect plan'],
    ['/applications', 'qonnect validate'],
    ['/what-if', 'qonnect plan'],
    ['/timeline', 'qonnect events'],
    ['/cost', 'qonnect plan'],
  ]) {
    await page.goto(server.url + address);
    await page.waitForSelector('main .empty');
    assert.match(await text(page, 'main .empty'), new RegExp(command), address);
    assert.deepEqual(await barriers(page), [], address);
  }
  assert.deepEqual(page.problems, []);
  await page.context().close();
});

withFleet('changes appear while the page is open', fleets.demo, async (server) => {
  const page = await open(browser, server.url);
  await settled(page);
  assert.equal(await text(page, 'h1'), 'All is well');
  const cluster = fleets.demo().lists.clusters.find((item) => item.name === 'edge-cost');
  server.change('clusters', [{ ...cluster, status: 'Lost', since: new Date().toISOString() }]);
  await page.waitForFunction(() => document.querySelector('h1').textContent === 'edge-cost is lost');
  assert.equal(await page.title(), '1 to do · QONNECT');
  server.change('clusters', [], ['edge-cost']);
  await page.waitForFunction(() => document.querySelector('h1').textContent === 'All is well');
  assert.equal(await page.locator('.cluster').count(), 8);
  assert.deepEqual(page.problems, []);
  await page.context().close();
});

withFleet('a spec branch that does not exist shows until it does', fleets.demo, async (server) => {
  const page = await open(browser, server.url);
  await settled(page);
  const event = { time: new Date().toISOString(), severity: 'Warning', regarding: 'repository', message: 'no branch' };
  const need = page.locator('.needs li', { hasText: 'The spec branch does not exist' });
  server.change('events', [{ ...event, key: '9001', id: 9001, reason: 'SpecBranchMissing' }]);
  await need.waitFor();
  server.change('events', [{ ...event, key: '9002', id: 9002, reason: 'SpecBranchFound' }]);
  await need.waitFor({ state: 'detached' });
  await page.context().close();
});

withFleet('a person sees what waits for an approval, and that Git refuses decisions', fleets.demo, async (server) => {
  const page = await open(browser, server.url);
  await settled(page);
  const { placements, decisions } = fleets.demo().lists;
  server.change('placements', [
    {
      ...placements[1],
      waitingMove: { to: 'cloud-energy', waitsFor: 'approval', message: 'a user has to approve it' },
    },
  ]);
  server.change('decisions', [{ ...decisions[0], key: 'new', outcome: { refused: 'protected branch' } }]);
  await page.waitForFunction(() => document.querySelector('h1').textContent === '2 things need you');
  assert.match(
    await text(page, '.needs'),
    /refuses new decisions\s+protected branch[^]*1 move waits for your approval\s+bookinfo\/productpage/,
  );
  await page.context().close();
});

withFleet('old data is never shown as new', fleets.demo, async (server) => {
  const page = await open(browser, server.url);
  await settled(page);
  server.connect({
    reached: false,
    since: new Date(Date.now() - 60_000).toISOString(),
    message: 'Trying http://127.0.0.1:7482 next.',
  });
  await page.waitForSelector('.notice.old');
  assert.match(
    await text(page, '.notice.old'),
    /Nothing here is newer than [\d:]+\. No lead answers\. Trying http:\/\/127\.0\.0\.1:7482 next\./,
  );
  assert.equal(await page.title(), 'Old data · QONNECT');
  assert.equal(await page.locator('.cluster').count(), 9);
  server.connect({ reached: true });
  await page.waitForSelector('.notice.old', { state: 'detached' });
  assert.deepEqual(page.problems, []);

  await server.stop();
  await page.waitForSelector('.notice.old');
  assert.match(await text(page, '.notice.old'), /The page has lost its server/);
  const again = await serve(fleets.demo(), Number(new URL(server.url).port));
  await page.waitForSelector('.notice.old', { state: 'detached' });
  await again.stop();
  await page.context().close();
});

withFleet('of the hidden tabs, one stays current', fleets.demo, async (server) => {
  const first = await open(browser, server.url);
  const second = await first.context().newPage();
  await second.goto(server.url);
  /** Hides a tab or shows it. A headless browser shows all of them. */
  const hide = async (page, hidden) => {
    if (hidden) await page.clock.install();
    await page.evaluate((hidden) => {
      Object.defineProperty(document, 'hidden', { value: hidden, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'));
    }, hidden);
    if (hidden) await page.clock.fastForward(11_000);
  };
  await settled(first);
  await settled(second);
  await hide(first, true);
  await hide(second, true);
  await second.waitForFunction(() => document.title === 'Old data · QONNECT');
  assert.equal(await first.title(), 'QONNECT');
  await hide(second, false);
  await second.waitForFunction(() => document.title === 'QONNECT');
  await first.context().close();
});

withFleet(
  'a page that has heard nothing yet says so',
  () => ({ lists: {} }),
  async (server) => {
    server.connect({ reached: false, message: 'Start a lead, or name another one with `--lead`.' });
    const page = await open(browser, server.url);
    await page.waitForSelector('.notice.old');
    assert.match(
      await text(page, '.notice.old'),
      /The state of the fleet has not arrived yet\. No lead answers\. Start a lead/,
    );
    assert.deepEqual(page.problems, []);
    await page.context().close();
  },
);

withFleet('a push with an error names its line', fleets.middle, async (server) => {
  const page = await open(browser, server.url);
  await settled(page);
  const need = page.locator('.needs li', { hasText: 'is only partly in use' });
  assert.match(
    await need.innerText(),
    /team-004 stays at the last good commit\. apps\/team-004\/application\.yaml:14: unknown field memroy, did you mean memory\?/,
  );
  await need.locator('a').click();
  await page.waitForSelector('.pushes .message');
  assert.match(await text(page, '.pushes .message'), /application\.yaml:14 unknown field memroy/);
  await page.context().close();
});

withFleet('a moment in the past shows where components ran', fleets.demo, async (server) => {
  const page = await open(browser, `${server.url}/timeline`);
  await settled(page);
  // The row of the failover: the cluster fog-cost is lost, and its components have just left it.
  await page.locator('tr', { hasText: 'fog-cost is lost' }).first().locator('time').click();
  await page.waitForSelector('.notice.past');
  await page.keyboard.press('g');
  await page.keyboard.press('n');
  await settled(page);
  const tile = (name) => page.locator('.cluster', { hasText: name }).innerText();
  assert.match(await tile('fog-cost'), /^fog-cost\s+Lost$/);
  assert.match(await tile('fog-energy'), /details[^]*reviews/);
  await page.click('.notice.past a');
  await page.waitForSelector('.notice.past', { state: 'detached' });
  assert.match(await tile('fog-cost'), /details[^]*reviews/);
  assert.deepEqual(page.problems, []);
  await page.context().close();
});

withFleet('a question that fails shows the message of the server', fleets.demo, async (server) => {
  const page = await open(browser, `${server.url}/why/nothing/web`);
  await page.waitForSelector('.failure');
  assert.match(await text(page, '.failure'), /There is no application nothing/);
  await page.context().close();
});

withFleet('a fleet of 1,000 clusters and 10,000 components fits on the page', fleets.large, async (server) => {
  const page = await open(browser, server.url);
  await page.waitForSelector('.dots');
  assert.equal(await page.locator('.dots .glyph').count(), 1000);
  const { placements } = fleets.large().lists;
  server.change(
    'placements',
    placements.slice(1000, 1050).map((item) => ({ ...item, status: { ...item.status, health: 'Reconciling' } })),
  );
  await page.waitForSelector('.figure:has-text("9,945")');

  // A list draws only its window.
  await page.goto(`${server.url}/why`);
  await page.waitForSelector('tbody [data-item]');
  assert.equal(await page.getAttribute('table', 'aria-rowcount'), '10001');
  assert.ok((await page.locator('tbody tr').count()) < 100);
  await page.evaluate(() => scrollTo(0, document.body.scrollHeight));
  await page.waitForFunction(() => document.querySelector('tbody').textContent.includes('team-999/web'));
  assert.deepEqual(page.problems, []);
  await page.context().close();
});

/** Opens a view and waits for its answers. The page ends with the test. */
async function view(server, address, run) {
  const page = await open(browser, server.url + address);
  await settled(page);
  await run(page);
  assert.deepEqual(page.problems, []);
  await page.context().close();
}

/** Returns a fleet with these samples: the minutes before now, then cost and carbon per hour with and without moves. */
const sampled = (samples, change = () => {}) => () => {
  const fleet = fleets.priced();
  fleet.history = samples.map(([minutes, cost, unmovedCost, carbon = 1, unmovedCarbon = 1]) => ({
    time: new Date(Date.now() - minutes * 60_000).toISOString(),
    tiers: { cloud: { placed: 4, cost, energy: 0.01, carbon } },
    unmoved: { placed: 4, cost: unmovedCost, energy: 0.01, carbon: unmovedCarbon },
  }));
  change(fleet);
  return fleet;
};

/** Ten hourly samples. After the last one nothing was recorded, so it counts for two hours: eleven in all. */
const hours = (...values) => Array.from({ length: 10 }, (_, hour) => [(14 - hour) * 60, ...values]);

withFleet('a saving is an estimate with its currency and period', sampled(hours(3, 4)), (server) =>
  view(server, '/cost', async (page) => {
    assert.equal(await text(page, '.answer'), 'In 11 h, moving has saved an estimated 11.00 USD in costs.');
    assert.match(
      await text(page, '.savings'),
      /^Estimate from .+ to .+[^]*Cost\s+33\.00 USD\s+44\.00 USD\s+11\.00 USD less \(25\.0 %\)/,
    );
  }),
);

withFleet(
  'a failover of seconds does not decide the saving of a young fleet',
  sampled([
    [1, 0.00175, 0.0035],
    [0.8, 6.8, 0.0035],
    [0.2, 0.00175, 0.0035],
  ]),
  (server) =>
    view(server, '/cost', async (page) => {
      assert.equal(
        await text(page, '.answer'),
        'At the present rates, moving saves an estimated 1.28 USD in costs a month.',
      );
    }),
);

withFleet(
  'a move for carbon that costs more is called that, without a percentage of a tiny base',
  sampled(hours(2, 0.001, 100, 300), (fleet) => (fleet.lists.applications[0].objectives = { carbon: 1, cost: 0 })),
  (server) =>
    view(server, '/cost', async (page) => {
      assert.equal(
        await text(page, '.answer'),
        'In 11 h, moving has saved an estimated 2.2 kg CO₂e, but has added 21.99 USD in costs. ' +
          'Applications weigh carbon, and a move for such an objective can cost more.',
      );
      assert.match(await text(page, '.savings tbody tr'), /21\.99 USD more$/);
    }),
);

withFleet('no saving is claimed from a guessed or stale rate', sampled(hours(3, 4, 1, 2), fleets.doubtful), (server) =>
  view(server, '/cost', async (page) => {
    assert.equal(await text(page, '.answer'), 'No saving can be estimated yet.');
    assert.match(await text(page, '.savings'), /the price of fog-cost is a guess[^]*intensity of fog-cost is stale/);
    const known = fleets.priced().lists.rates.find((rate) => rate.key === 'fog-cost/price');
    server.change('rates', [known]);
    await page.waitForSelector('.answer:text-is("In 11 h, moving has saved an estimated 11.00 USD in costs.")');
  }),
);

withFleet('rates show their source, age, forecast and credit, and doubted ones come first', fleets.doubtful, (server) =>
  view(server, '/cost', async (page) => {
    assert.match(await text(page, '.rates .message'), /price of fog-cost is a guess\. To fix it: write price: 0\.1 in/);
    assert.match(await text(page, '.rates tbody tr'), /fog-cost\s+Grid intensity DE\s+338 g CO₂e\/kWh\s+Stale\s+feed energyCharts\s+3 h/);
    assert.match(await page.textContent('.rates .forecast title'), /lowest 120 g CO₂e\/kWh at .+, highest 350/);
    assert.equal(await text(page, '.credits'), 'Data: Energy-Charts, CC BY 4.0');

    // Each table of the view has its own order.
    await page.click('.rates th button:text("Value")');
    await page.waitForSelector('.rates th[aria-sort]:has-text("Value")');
    assert.match(await text(page, 'th[aria-sort]'), /^Cost/);

    await page.click('.rates .message a');
    await page.waitForSelector('table[aria-label="Rates"][aria-rowcount="2"]');
    await page.click('.rates tbody a');
    await page.waitForSelector('.own-rates');
    assert.match(await text(page, '.own-rates'), /^Price 1 USD\/h\s+Guess[^]*write price: 0\.1[^]*3 h old[^]*4 to 15 W/);
  }),
);

withFleet('a stale feed needs a person until its rates are fresh', fleets.doubtful, (server) =>
  view(server, '/', async (page) => {
    assert.equal(await text(page, 'h1'), 'The feed energyCharts is stale');
    assert.match(await text(page, '.figure:has-text("Cost")'), /guessed rates/);
    server.change('rates', fleets.priced().lists.rates);
    await page.waitForSelector('h1:text("All is well")');
    assert.equal(await page.locator('.doubt').count(), 0);
    await page.goto(`${server.url}/timeline`);
    assert.equal(await page.getAttribute('tr:has-text("RatesUnknown") [data-item]', 'href'), '/cost?q=guess');
  }),
);

for (const [name, fleet, unit] of [
  ['small costs are shown by the month, in the currency of the fleet', fleets.priced, 'USD/month'],
  ['with leads that have no currency and no rates, costs are plain numbers', fleets.demo, 'per month'],
])
  withFleet(name, fleet, (server) =>
    view(server, '/', async (page) => {
      assert.match(await text(page, '.figure:has-text("Cost")'), new RegExp(`1\\.28 ${unit}$`));
      const addresses = ['/why', '/why/bookinfo/reviews', '/applications', '/applications/bookinfo'];
      for (const address of [...addresses, '/what-if?drain=fog-cost', '/cost']) {
        await page.goto(server.url + address);
        await page.waitForSelector(`main:has-text("${unit}")`);
      }
      assert.equal(await page.locator('.rates').count(), fleet === fleets.demo ? 0 : 1);
    }),
  );

withFleet(
  'a component that stays because a gain is uncertain says so',
  () => {
    const fleet = fleets.priced();
    const { score, others } = fleet.explain('bookinfo').spec.components.reviews;
    const uncertain = { name: 'uncertain gain', raw: 1, unit: 'moves', value: score.total };
    others.find((other) => other.score).score = { total: score.total * 1.5, terms: [uncertain] };
    return fleet;
  },
  (server) =>
    view(server, '/why/bookinfo/reviews', async (page) => {
      assert.match(await text(page, '.answer'), /looks better, but that gain rests on uncertain rates/);
      assert.match(await text(page, '.terms'), /Uncertain gain/);
    }),
);

withFleet(
  '5,000 clusters without a price are one line, and only a window of their rates is drawn',
  () => {
    const fleet = fleets.priced(fleets.made(5000, 100));
    for (const rate of fleet.lists.rates) if (rate.rate === 'price') rate.trust = 'guess';
    return fleet;
  },
  (server) =>
    view(server, '/cost', async (page) => {
      await page.waitForSelector('table[aria-label="Rates"][aria-rowcount="20001"]');
      assert.match((await page.locator('.rates .message').allInnerTexts()).join('|'), /^The price of [^|]+ and 4997 more is a guess\.$/);
      assert.ok((await page.locator('.rates tbody tr').count()) < 100);
    }),
);

test('the browser asks for all modules at once', () => {
  const folder = new URL('../../reconciler/src/console/page/', import.meta.url);
  const html = readFileSync(new URL('index.html', folder), 'utf8');
  const named = [...html.matchAll(/\/assets\/([\w-]+\.js)/g)].map(([, name]) => name);
  assert.deepEqual(
    named.sort(),
    readdirSync(folder)
      .filter((name) => name.endsWith('.js'))
      .sort(),
  );
});

test('the commands that the page shows exist', () => {
  const folder = new URL('../../reconciler/src/console/page/', import.meta.url);
  const manual = readFileSync(new URL('../../reconciler/docs/commands.md', import.meta.url), 'utf8');
  const shown = readdirSync(folder)
    .filter((name) => name.endsWith('.js') && name !== 'vendor.js')
    .flatMap((name) => readFileSync(new URL(name, folder), 'utf8').match(/qonnect [a-z]+/g) ?? []);
  assert.ok(shown.length > 20);
  assert.deepEqual(
    [...new Set(shown)].filter((command) => command !== 'qonnect console' && !manual.includes(`\`${command}`)),
    [],
  );
});

test(`the page has at most ${SIZE_KB} kB`, () => {
  assert.ok(size() < SIZE_KB, `${size()} kB`);
});
