// What the server of the page sends. `types.mjs` generates openapi.d.ts from the description of the API.

type Time = string;
type Health = import('./openapi').Health;
interface Keyed { key: string }

type Cluster = Keyed & import('./openapi').ClusterView;
type Application = Keyed & import('./openapi').ApplicationView;
type PerHour = Omit<import('./openapi').PerHour, 'placed'>;
type Arrival = import('./openapi').Arrival;
type Move = import('./openapi').Move;
type WaitingMove = import('./openapi').WaitingMove;
type Placement = Keyed & import('./openapi').PlacementView;
type Lead = Keyed & import('./openapi').LeadView;
type Brake = Keyed & import('./openapi').Brake;
type Diagnostic = import('./openapi').Diagnostic;
type Revision = Keyed & import('./openapi').RevisionRecord;
type Change = import('./openapi').PlaceChange;
type Decision = Keyed & import('./openapi').Decision;
type FleetEvent = Keyed & import('./openapi').Event;
type Total = Keyed & import('./openapi').TotalView;
type Rate = Keyed & import('./openapi').RateView;

interface Lists {
  clusters: Cluster; applications: Application; placements: Placement; leads: Lead; brakes: Brake;
  revisions: Revision; decisions: Decision; events: FleetEvent; totals: Total; rates: Rate;
}
interface ListMessage { list: keyof Lists; complete: boolean; changed: Keyed[]; deleted: string[] }
interface LeadConnection { lead: string; reached: boolean; since: Time; message: string }

type Term = import('./openapi').Term;
type Score = import('./openapi').Score;
type Candidate = import('./openapi').Candidate;
type Binding = import('./openapi').Binding;
type Explained = import('./openapi').ComponentPlacement;
type Explanation = import('./openapi').Placement;
type Details = import('./openapi').ApplicationDetails;

type Totals = import('./openapi').Totals;
type PlanReport = import('./openapi').PlanReport;
type Sample = import('./openapi').Sample;
