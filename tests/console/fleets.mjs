// The fleets that tests show: one that was recorded from `qonnect demo`, and others that are made up.
import { readFileSync } from 'node:fs';

const recorded = readFileSync(new URL('fixtures/demo.json', import.meta.url), 'utf8');
const minute = 60_000;
const ago = (minutes) => new Date(Date.now() - minutes * minute).toISOString();

/** The key under which a component has what it uses. The server does not send that, so JSON must not have it. */
const used = Symbol('used');

/** Returns the same numbers between 0 and 1 in each run. */
function random(seed) {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return state / 2 ** 32;
  };
}

/** Sums up what components use, as the server does. */
function totals(placements, clusters) {
  const sums = new Map();
  const tiers = new Map(clusters.map((cluster) => [cluster.name, cluster]));
  for (const { application, component, cluster, [used]: perHour } of placements) {
    const at = tiers.get(cluster);
    if (!at || !perHour) continue;
    for (const [by, name] of [
      ['fleet', ''],
      ['tier', at.tier],
      ['region', at.region],
      ['application', application],
      ['component', `${application}/${component}`],
    ]) {
      const key = `${by}/${name}`;
      const sum = sums.get(key) ?? { key, by, name, placed: 0, cost: 0, energy: 0, carbon: 0 };
      sum.placed += 1;
      for (const amount of ['cost', 'energy', 'carbon']) sum[amount] += perHour[amount];
      sums.set(key, sum);
    }
  }
  return [...sums.values()];
}

/** Makes a day of samples that ends with the present totals. */
function history(total) {
  const next = random(7);
  return Array.from({ length: 289 }, (_, step) => {
    const back = 288 - step;
    const grid = 1 + 0.28 * Math.sin((step / 288) * 2 * Math.PI) * (back / 288) + (back ? 0.02 * (next() - 0.5) : 0);
    const moved = back < 110;
    const cost = total.cost * (moved ? 1 : 1.24);
    const carbon = total.carbon * grid * (moved ? 1 : 1.1);
    return {
      time: ago(back * 5),
      tiers: { cloud: { placed: total.placed, cost, energy: total.energy * (moved ? 1 : 1.06), carbon } },
      unmoved: { cost: total.cost * 1.24, energy: total.energy * 1.06, carbon: total.carbon * grid * 1.1 },
    };
  });
}

/** Makes the rates of clusters. Each has a price, power, PUE and grid intensity, and none is guessed. */
function rates(clusters) {
  const catalog = { trust: 'estimate', source: 'catalog 2026-12' };
  const forecast = Array.from({ length: 24 }, (_, hour) => [ago(-60 * (hour + 1)), hour > 5 && hour < 12 ? 120 : 350]);
  return clusters.flatMap(({ name }) =>
    [
      { rate: 'price', of: '3 × m6i.xlarge', value: 0.23, unit: 'USD/h', ...catalog },
      { rate: 'power', of: '3 × m6i.xlarge', value: 15, idle: 4, unit: 'W', ...catalog },
      { rate: 'pue', value: 1.2, unit: '', trust: 'known', source: `clusters/${name}.yaml` },
      {
        rate: 'gridIntensity',
        of: 'DE',
        value: 338,
        unit: 'gCO2e/kWh',
        trust: 'known',
        source: 'feed energyCharts',
        time: ago(12.5),
        credit: 'Energy-Charts, CC BY 4.0',
        forecast,
      },
    ].map((rate) => ({ key: `${name}/${rate.rate}`, cluster: name, ...rate })),
  );
}

/** Gives a fleet a currency and rates, which leads before 0.4.0 do not have. */
export function priced(fleet = demo()) {
  for (const total of fleet.lists.totals) total.currency = 'USD';
  fleet.lists.rates = rates(fleet.lists.clusters);
  return fleet;
}

/** A fleet in which a price is guessed and a feed is stale, on a cluster that runs components. */
export function doubtful(fleet = priced()) {
  const { cluster } = fleet.lists.placements[0];
  const rate = (kind) => fleet.lists.rates.find((item) => item.key === `${cluster}/${kind}`);
  const advice = `write \`price: 0.1\` in clusters/${cluster}.yaml`;
  Object.assign(rate('price'), { trust: 'guess', value: 1, source: 'built-in default', advice });
  Object.assign(rate('gridIntensity'), { trust: 'stale', time: ago(200), advice: 'look at the event FeedStale' });
  const event = (id, reason, regarding, message) =>
    fleet.lists.events.push({ key: String(id), id, time: ago(0.1), severity: 'Warning', reason, regarding, message });
  event(9001, 'RatesUnknown', 'fleet', `the price of ${cluster} is a guess; ${advice}`);
  event(9002, 'FeedStale', 'feed/energyCharts', 'the server answered 503');
  return fleet;
}

/** Plans a change like the server, but simply: each component goes to its next best cluster. */
function whatIf(fleet) {
  return (parameters) => {
    const changes = parameters.getAll('change').map((text) => text.match(/^(drain|lose|price) (.*)=([^=]*)$/));
    const gone = new Set(changes.filter(([, kind]) => kind !== 'price').map(([, , , name]) => name));
    const prices = new Map(changes.filter(([, kind]) => kind === 'price').map(([, , name, price]) => [name, price / 0.1]));
    const before = { placed: 0, cost: 0, energy: 0, carbon: 0, latency: 24 };
    const after = { ...before };
    const components = fleet.lists.placements.map((placement) => {
      const { application, component, cluster: from, [used]: perHour } = placement;
      const others = fleet.explain(application)?.spec.components[component]?.others ?? [];
      const to = gone.has(from) ? others.find((other) => other.score && !gone.has(other.cluster))?.cluster : from;
      for (const amount of ['cost', 'energy', 'carbon']) {
        before[amount] += perHour?.[amount] ?? 0;
        after[amount] += to
          ? (perHour?.[amount] ?? 0) * (to === from ? 1 : 1.12) * (amount === 'cost' ? (prices.get(to) ?? 1) : 1)
          : 0;
      }
      before.placed += 1;
      after.placed += to ? 1 : 0;
      if (to !== from) after.latency += 1.5;
      const change = !to ? 'unplaced' : to === from ? 'stay' : 'move';
      const reason = {
        unplaced: 'no other cluster takes it',
        stay: '',
        move: `${from} is no longer possible, and ${to} is the next best`,
      }[change];
      return { application, component, change, from, ...(to && { to }), reason };
    });
    return { components, before, after, notes: [] };
  };
}

/** Nine clusters with Bookinfo, while one of them is drained. Its times are moved to the present. */
export function demo() {
  const then = new Date(JSON.parse(recorded).at).getTime();
  const shift = Date.now() - then - 4000;
  const data = JSON.parse(
    recorded.replace(/"(\d{4}-\d\d-\d\dT[\d:.]+Z)"/g, (_, time) =>
      JSON.stringify(new Date(new Date(time).getTime() + shift).toISOString()),
    ),
  );
  const calls = {
    productpage: [
      ['reviews', 40, 2.1],
      ['details', , 1.9],
      ['ratings', , 4.2],
    ],
    reviews: [['ratings', , 2.2]],
  };
  const placements = data.lists.placements.map(({ perHour, ...item }) => ({ ...item, [used]: perHour }));
  const fleet = {
    lists: { ...data.lists, placements, totals: totals(placements, data.lists.clusters) },
    explain: (name) => data.explain[name],
    details: (name) =>
      data.explain[name] && {
        name,
        components: Object.keys(data.explain[name].spec.components).map((component) => ({
          name: component,
          exposed: component !== 'productpage',
          calls: (calls[component] ?? []).map(([to, allowedMs, roundTripMs]) => ({
            component: to,
            ...(allowedMs && { allowedMs }),
            roundTripMs,
            measured: true,
          })),
        })),
        findings: [],
      },
  };
  fleet.whatIf = whatIf(fleet);
  fleet.history = history(fleet.lists.totals.find((total) => total.by === 'fleet'));
  return fleet;
}

const regions = ['eu-central', 'eu-north', 'eu-west', 'us-east', 'us-west', 'ap-south', 'ap-east', 'sa-east'];
const kinds = ['web', 'cart', 'search', 'orders', 'stock', 'mail', 'reports', 'cache', 'ingest', 'resize'];
const hash = (number) => (Math.imul(number + 1, 2654435761) >>> 0).toString(16).padStart(8, '0').repeat(5);

/** Makes a fleet in which everything goes wrong somewhere. */
export function made(size, components) {
  const next = random(size);
  const pick = (list) => list[Math.floor(next() * list.length)];
  const clusters = Array.from({ length: size }, (_, number) => {
    const region = regions[number % regions.length];
    const tier = number % 20 < 2 ? 'cloud' : number % 20 < 7 ? 'fog' : 'edge';
    const name = `${tier}-${region}-${Math.floor(number / regions.length) + 1}`;
    const chance = next();
    const silent = region === 'ap-east' && tier === 'edge' && number > size * 0.66;
    const status = silent ? 'Suspect' : chance < 0.006 ? 'Lost' : chance < 0.014 ? 'Unknown' : 'Ready';
    return {
      key: name,
      name,
      tier,
      region,
      status,
      since: ago(status === 'Ready' ? 9000 : 3 + 90 * next()),
      cordon: chance > 0.992,
      nodes: 1 + Math.floor(next() * 5),
      capacity: { cpu: '14', memory: '60Gi', pods: 110 },
      components: 0,
      componentsReady: 0,
      wanted: { commit: hash(1), generation: 12 },
      applied: { commit: hash(1), generation: chance > 0.9 && chance < 0.92 ? 11 : 12 },
      stalled:
        chance > 0.985 && chance < 0.988 ? 'Deployment shop/web: the quota of the namespace has no room for 2 CPU' : '',
      agentVersion: '0.2.0',
      kubernetesVersion: 'v1.36.3',
    };
  });
  const running = clusters.filter((cluster) => cluster.status === 'Ready');
  const lost = clusters.filter((cluster) => cluster.status === 'Lost');
  const placements = Array.from({ length: components }, (_, number) => {
    const application = `team-${String(Math.floor(number / 10) + 1).padStart(3, '0')}`;
    const component = kinds[number % 10];
    const stranded = lost.length > 0 && number % 4999 === 77;
    const cluster = stranded ? lost[0] : pick(running);
    cluster.components += 1;
    const bad = number % 3331 === 12;
    if (!bad && !stranded) cluster.componentsReady += 1;
    const moving = number % 1111 === 5 && {
      moving: {
        from: pick(running).name,
        phase: pick(['placing', 'repointing', 'leaving']),
        deadline: ago(-4 - 5 * next()),
      },
    };
    return {
      key: `${application}/${component}`,
      application,
      component,
      cluster: cluster.name,
      revision: hash(2),
      stranded,
      ...moving,
      arrived: { at: ago(600 * next()), cause: pick(['new', 'improved', 'asked', 'failedOver']) },
      status: {
        application,
        component,
        generation: 12,
        objects: 3,
        health: bad ? 'Stalled' : 'Ready',
        ...(bad && { reason: 'ImagePullBackOff', message: `the registry has no image ${component}:2.4` }),
      },
      [used]: { cost: 0.004 + 0.01 * next(), energy: 0.0004 + 0.001 * next(), carbon: 0.1 + 0.5 * next() },
      ...(number % 2500 === 31 && {
        waitingMove: {
          to: pick(running).name,
          waitsFor: 'perHour',
          until: ago(-22),
          message: 'the moves of the last hour have used up `moves.perHour`, which is 10',
        },
      }),
    };
  });
  const names = [...new Set(placements.map((placement) => placement.application))];
  const applications = names.map((name) => ({
    key: name,
    name,
    namespace: name,
    objectives: { energy: 0.5, cost: 1, performance: 0, carbon: 0.5 },
    components: placements.filter((item) => item.application === name).length,
    componentsReady: 10,
    health: 'Ready',
    commit: hash(2),
    held: false,
  }));
  const decisions = Array.from({ length: Math.min(200, components) }, (_, number) => {
    const item = placements[(number * 37) % placements.length];
    const from = pick(running).name;
    return {
      key: hash(number + 50).slice(0, 16),
      intent: hash(number + 50).slice(0, 16),
      epoch: { era: 0, term: 3, node: 1 },
      revision: hash(2),
      kbIndex: 900 + number,
      commit: hash(number + 500),
      subject: `place ${item.application}: ${item.component} ${from} -> ${item.cluster}`,
      outcome: 'published',
      time: ago((200 - number) * 7),
      changes: [
        {
          application: item.application,
          component: item.component,
          from,
          to: item.cluster,
          reason: 'the new cluster is better',
        },
      ],
    };
  });
  const events = clusters.flatMap((cluster, number) =>
    cluster.status === 'Ready' || cluster.status === 'Unknown'
      ? []
      : [
          {
            key: String(number),
            id: number,
            time: cluster.since,
            severity: 'Warning',
            reason: `Cluster${cluster.status}`,
            regarding: `cluster/${cluster.name}`,
            message: 'silent; nothing new goes there',
          },
        ],
  );
  const revisions = Array.from({ length: 12 }, (_, number) => ({
    key: hash(number + 5),
    commit: hash(number + 5),
    subject: ['Raise the memory of search', 'Add orders to the shop', 'Use the new image of mail'][number % 3],
    seen: ago((12 - number) * 118),
    verdict: 'Accepted',
    published: hash(number + 500),
  }));
  Object.assign(revisions[11], {
    verdict: 'Held',
    held: ['team-004'],
    findings: [
      {
        severity: 'error',
        code: 'unknown-field',
        file: 'apps/team-004/application.yaml',
        place: { line: 14, column: 7, start: 1, end: 2 },
        pointer: '/spec',
        message: 'unknown field `memroy`',
        help: 'did you mean `memory`?',
        application: 'team-004',
      },
    ],
  });
  const leads = [1, 2, 3].map((node) => ({
    key: `lead-${node}`,
    name: `lead-${node}`,
    node,
    role: node === 1 ? 'Leader' : 'Follower',
    peer: '',
    api: '',
    term: 3,
  }));
  const silent = clusters.filter((cluster) => cluster.status === 'Suspect').map((cluster) => cluster.name);
  const brakes = silent.length > 5 ? [{ key: 'brake', since: ago(4), clusters: silent }] : [];

  const score = (base, terms) => ({
    total: Math.round(base * 1e6),
    terms: terms.map(([name, raw, unit, share]) => ({
      name,
      raw,
      unit,
      value: Math.round(base * share * 1e6),
      source: 'signals/prices.yaml',
    })),
  });
  const terms = (worse) => [
    ['cost', 0.0081 * worse, 'currency/h', 0.5],
    ['energy', 0.0009 * worse, 'kWh/h', 0.2],
    ['carbon', 0.31 * worse, 'gCO2e/h', 0.2],
    ['communication', 12 * worse, 'ms', 0.1],
  ];
  const explain = (name) => {
    const mine = placements.filter((item) => item.application === name);
    if (!mine.length) return undefined;
    const filters = [
      ['residency', 'wants region eu-central, is elsewhere'],
      ['capacity', 'needs 2 CPU on one node, 1.5 free'],
      ['tier', 'wants tier fog, is edge'],
    ];
    const explained = mine.map((item) => [
      item.component,
      {
        cluster: item.cluster,
        stranded: item.stranded,
        arrived: item.arrived,
        moving: item.moving,
        waitingMove: item.waitingMove,
        score: score(1.21, terms(1)),
        others: clusters
          .filter((cluster) => cluster.name !== item.cluster)
          .map((cluster, number) =>
            number < 14 && !item.stranded
              ? { cluster: cluster.name, score: score(1.21 + (number + 1) * 0.13, terms(1 + number * 0.1)) }
              : {
                  cluster: cluster.name,
                  refused: {
                    filter: filters[number % 40 ? 0 : 1 + (number % 2)][0],
                    message: filters[number % 40 ? 0 : 1 + (number % 2)][1],
                  },
                },
          ),
        binding: [{ filter: 'residency', cluster: clusters[40 % size].name, gain: 210000, costPerHour: 0.0014 }],
      },
    ]);
    return {
      apiVersion: 'qonnect.io/v1alpha1',
      kind: 'Placement',
      metadata: { name },
      spec: {
        revision: hash(2),
        kbIndex: 9,
        epoch: { era: 0, term: 3, node: 1 },
        strategy: 'optimal',
        components: Object.fromEntries(explained),
      },
    };
  };
  const details = (name) => {
    const mine = placements.filter((item) => item.application === name);
    if (!mine.length) return undefined;
    return {
      name,
      findings: [],
      components: mine.map((item, number) => {
        const to = number ? [] : mine.slice(1, 5).map((other) => other.component);
        if (number === 1 || number === 2) to.push(mine.at(-1).component);
        return {
          name: item.component,
          exposed: number > 0,
          calls: to.map((other, place) => ({
            component: other,
            ...(place % 2 === 0 && { allowedMs: 40 }),
            roundTripMs: 4 + place * 13,
            measured: true,
          })),
        };
      }),
    };
  };
  const fleet = {
    lists: {
      clusters,
      applications,
      placements,
      leads,
      brakes,
      revisions,
      decisions,
      events,
      totals: totals(placements, clusters),
    },
    explain,
    details,
  };
  fleet.whatIf = whatIf(fleet);
  fleet.history = history(fleet.lists.totals.find((total) => total.by === 'fleet'));
  return fleet;
}

export const large = () => priced(made(1000, 10_000));
export const huge = () => made(2000, 10_000);
export const incident = () => made(1000, 2000);
export const middle = () => doubtful(priced(made(48, 160)));

/** A fleet before anything was pushed. */
export const empty = () => ({
  lists: {
    clusters: [],
    applications: [],
    placements: [],
    leads: [{ key: 'lead-1', name: 'lead-1', node: 1, role: 'Leader', peer: '', api: '', term: 1 }],
    brakes: [],
    revisions: [],
    decisions: [],
    events: [],
    totals: [],
  },
  explain: () => undefined,
  details: () => undefined,
  whatIf: () => ({
    components: [],
    before: { placed: 0, cost: 0, energy: 0, carbon: 0, latency: 0 },
    after: { placed: 0, cost: 0, energy: 0, carbon: 0, latency: 0 },
    notes: [],
  }),
  history: [],
});

/** The fleet of the demo, in which each text that strangers write tries to run a script. */
export function hostile() {
  const fleet = priced();
  const evil = '<img src=x onerror="window.hacked=1"><script>window.hacked=1</script>';
  const address = 'javascript:window.hacked=1';
  const { clusters, placements, applications, events, revisions, decisions } = fleet.lists;
  const cluster = { ...clusters[0], key: evil, name: evil, region: address, tier: '"><b>tier</b>', stalled: evil };
  clusters.push(cluster);
  const application = { ...applications[0], key: address, name: address, namespace: evil };
  applications.push(application);
  placements.push({
    ...placements[0],
    key: `${address}/${evil}`,
    application: address,
    component: evil,
    cluster: evil,
    status: { ...placements[0].status, health: 'Stalled', reason: evil, message: address },
    waits: evil,
  });
  events.push({
    ...events[0],
    key: '99999',
    id: 99999,
    time: ago(1),
    regarding: `cluster/${evil}`,
    message: evil,
    reason: address,
  });
  revisions.push({
    ...revisions[0],
    key: 'evil',
    commit: evil,
    subject: evil,
    seen: ago(0),
    verdict: 'Refused',
    message: address,
    findings: [{ severity: 'error', code: 'x', file: address, message: evil, help: evil }],
  });
  decisions.push({
    ...decisions[0],
    key: 'evil',
    intent: 'evil',
    subject: evil,
    time: ago(0),
    outcome: { refused: evil },
    changes: [{ application: address, component: evil, from: evil, to: address, reason: evil }],
  });
  const texts = { of: evil, unit: evil, source: evil, credit: address + evil, advice: `\`${evil}\` ${evil}` };
  fleet.lists.rates.push({ ...fleet.lists.rates[3], key: 'evil', cluster: evil, trust: 'guess', ...texts });
  for (const total of fleet.lists.totals) total.currency = evil;
  const { explain, details } = fleet;
  const own = explain('bookinfo').spec.components.reviews;
  fleet.explain = (name) =>
    name === address
      ? {
          spec: {
            strategy: evil,
            components: {
              [evil]: {
                ...own,
                cluster: evil,
                others: [{ cluster: address, refused: { filter: evil, message: evil } }, ...own.others],
              },
            },
          },
        }
      : explain(name);
  fleet.details = (name) =>
    name === address
      ? {
          name,
          components: [{ name: evil, exposed: true, calls: [{ component: address, measured: false }] }],
          findings: [{ severity: 'error', code: 'x', file: evil, message: address }],
        }
      : details(name);
  return fleet;
}
