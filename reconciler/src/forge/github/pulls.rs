//! Opens, updates and closes the pull request that asks people for approval. There is at most one at a time.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use qonnect_core::forge::{ForgeState, PullRequest, PullRequestState};
use qonnect_schema::documents::approval::Merge;
use qonnect_schema::documents::fleet::Branches;
use serde_json::{Value, json};

use super::client::{Error, Method};
use super::responses::{Pull, Review};
use super::state::{RoundReport, Session};

/// The least time between two updates of a text. Costs and latencies in it change with every measurement.
const UPDATE_PAUSE: Duration = Duration::from_secs(60);

/// How many of the newest pull requests are searched for an open one, as people may reopen an older one.
const LISTED_MAX: usize = 10;

/// GitHub's limit for the title of a pull request.
const TITLE_CHARS_MAX: usize = 250;

impl Session {
    /// Brings the pull request up to date, and reports it if people have closed it.
    pub(super) async fn update_request(
        &mut self,
        base: &str,
        wanted: &ForgeState,
        report: &mut RoundReport,
    ) -> Result<(), Error> {
        if wanted.request == PullRequestState::AsIs {
            return Ok(());
        }
        let pulls = self.pulls(base, &wanted.branches).await?;
        let open = pulls.iter().find(|pull| pull.state == "open");
        match (&wanted.request, open) {
            (PullRequestState::Open(request), Some(open)) => self.update(base, request, open, report).await,
            (PullRequestState::Open(request), None) => {
                let closed = pulls.iter().find(|pull| pull.head.sha == request.commit);
                match closed {
                    Some(Pull { merged_at: None, .. }) => report.closed = Some(request.commit.clone()),
                    // The lead finds merges on the review branch itself.
                    Some(_) => {}
                    None => self.create(base, request, &wanted.branches, report).await?,
                }
                Ok(())
            }
            (PullRequestState::Closed, Some(open)) => {
                let path = format!("{base}/pulls/{}", open.number);
                let closed: Value =
                    self.client.call(Method::Patch, &path, Some(json!({"state": "closed"}))).await?;
                tracing::info!(number = open.number, state = %closed["state"], "a pull request was closed");
                self.known.request = None;
                Ok(())
            }
            (PullRequestState::Closed | PullRequestState::AsIs, _) => Ok(()),
        }
    }

    /// Returns the pull requests between the two review branches, the newest first.
    async fn pulls(&mut self, base: &str, branches: &Branches) -> Result<Vec<Pull>, Error> {
        let owner = base.split('/').nth(2).unwrap_or_default();
        let query: String = url::form_urlencoded::Serializer::new(String::new())
            .extend_pairs([("state", "all"), ("sort", "created"), ("direction", "desc")])
            .append_pair("base", &branches.review)
            .append_pair("head", &format!("{owner}:{}", branches.proposal()))
            .append_pair("per_page", &LISTED_MAX.to_string())
            .finish();
        self.client.get(&format!("{base}/pulls?{query}")).await
    }

    async fn create(
        &mut self,
        base: &str,
        request: &PullRequest,
        branches: &Branches,
        report: &mut RoundReport,
    ) -> Result<(), Error> {
        let body = json!({
            "title": title(request), "body": request.body,
            "head": branches.proposal(), "base": branches.review,
        });
        let pull: Pull = self.client.call(Method::Post, &format!("{base}/pulls"), Some(body)).await?;
        tracing::info!(number = pull.number, url = pull.html_url, "a pull request was opened");
        self.known.request = Some((pull.number, request.clone(), Instant::now()));
        self.furnish(base, request, &pull, report).await
    }

    /// Updates title and body when the proposal has changed. Until then, edits by people stay.
    async fn update(
        &mut self,
        base: &str,
        request: &PullRequest,
        open: &Pull,
        report: &mut RoundReport,
    ) -> Result<(), Error> {
        self.furnish(base, request, open, report).await?;
        let written = self.known.request.as_ref().filter(|(number, ..)| *number == open.number);
        let up_to_date = match written {
            // The same commit with new numbers in its text: this can wait.
            Some((_, written, at)) if written.commit == request.commit && *written != *request => {
                if let Some(left) = UPDATE_PAUSE.checked_sub(at.elapsed()) {
                    report.again = Some(left);
                    return Ok(());
                }
                false
            }
            Some((_, written, _)) => written == request,
            None => {
                let body = open.body.as_deref().unwrap_or_default();
                open.title == title(request) && body.trim() == request.body.trim()
            }
        };
        if !up_to_date {
            let path = format!("{base}/pulls/{}", open.number);
            let body = json!({"title": title(request), "body": request.body});
            let pull: Pull = self.client.call(Method::Patch, &path, Some(body)).await?;
            tracing::info!(number = pull.number, "a pull request was updated");
        }
        if !up_to_date || written.is_none() {
            self.known.request = Some((open.number, request.clone(), Instant::now()));
        }
        Ok(())
    }

    /// Sets labels, reviewers and the automatic merge, once for each pull request.
    ///
    /// What GitHub refuses is reported, and the rest goes on.
    async fn furnish(
        &mut self,
        base: &str,
        request: &PullRequest,
        pull: &Pull,
        report: &mut RoundReport,
    ) -> Result<(), Error> {
        self.known.request_url = Some(pull.html_url.clone());
        if self.known.furnished == Some(pull.number) {
            return Ok(());
        }
        for result in [
            self.add_labels(base, request, pull).await,
            self.request_reviews(base, request, pull).await,
            self.enable_auto_merge(request, pull).await,
        ] {
            match result {
                Ok(()) => {}
                Err(error @ (Error::Refused { .. } | Error::Forbidden { .. })) => report.refused.push(error),
                Err(error) => return Err(error),
            }
        }
        self.known.furnished = Some(pull.number);
        Ok(())
    }

    async fn add_labels(&mut self, base: &str, request: &PullRequest, pull: &Pull) -> Result<(), Error> {
        let has = |label: &&String| pull.labels.iter().any(|has| has.name.eq_ignore_ascii_case(label));
        let missing: Vec<_> = request.settings.labels.iter().filter(|label| !has(label)).collect();
        if missing.is_empty() {
            return Ok(());
        }
        let path = format!("{base}/issues/{}/labels", pull.number);
        self.client.call::<Value>(Method::Post, &path, Some(json!({"labels": missing}))).await.map(drop)
    }

    /// Requests reviews from the configured people and teams.
    ///
    /// Leaves out people who were asked already or have reviewed already, and the author, whom GitHub does not accept.
    async fn request_reviews(&mut self, base: &str, request: &PullRequest, pull: &Pull) -> Result<(), Error> {
        let settings = &request.settings;
        if settings.reviewers.is_empty() && settings.teams.is_empty() {
            return Ok(());
        }
        let reviews: Vec<Review> =
            self.client.get(&format!("{base}/pulls/{}/reviews?per_page=100", pull.number)).await?;
        let asked = pull.requested_reviewers.iter().flatten().chain(&pull.user);
        let known: BTreeSet<String> = asked
            .chain(reviews.iter().filter_map(|review| review.user.as_ref()))
            .map(|user| user.login.to_lowercase())
            .collect();
        let teams: BTreeSet<&str> = pull.requested_teams.iter().flatten().map(|team| &*team.slug).collect();
        let reviewers: Vec<_> =
            settings.reviewers.iter().filter(|user| !known.contains(&user.to_lowercase())).collect();
        // Reviews name people, not teams. So any review may be the answer of a team.
        let teams: Vec<_> = settings
            .teams
            .iter()
            .filter(|team| !teams.contains(team.as_str()) && reviews.is_empty())
            .collect();
        if reviewers.is_empty() && teams.is_empty() {
            return Ok(());
        }
        let path = format!("{base}/pulls/{}/requested_reviewers", pull.number);
        let body = json!({"reviewers": reviewers, "team_reviewers": teams});
        self.client.call::<Value>(Method::Post, &path, Some(body)).await.map(drop)
    }

    /// Lets GitHub merge the pull request as soon as all its rules are met.
    async fn enable_auto_merge(&mut self, request: &PullRequest, pull: &Pull) -> Result<(), Error> {
        let Some(merge) = request.settings.auto_merge.filter(|_| pull.auto_merge.is_none()) else {
            return Ok(());
        };
        let method = match merge {
            Merge::Merge => "MERGE",
            Merge::Squash => "SQUASH",
            Merge::Rebase => "REBASE",
        };
        let query = "mutation($pull: ID!, $method: PullRequestMergeMethod!) { \
            enablePullRequestAutoMerge(input: {pullRequestId: $pull, mergeMethod: $method}) { clientMutationId } }";
        match self.client.graphql(query, json!({"pull": pull.node_id, "method": method})).await {
            // GitHub does not wait for rules that are met already, nor on a branch without rules.
            Err(Error::Refused { why, .. }) if why.contains("clean status") => {
                self.merge_if_approved(pull, &request.commit, method).await
            }
            result => result.map(drop),
        }
    }

    /// Merges the pull request if a person has approved exactly this commit, and the rules ask for no further review.
    async fn merge_if_approved(&mut self, pull: &Pull, commit: &str, method: &str) -> Result<(), Error> {
        let query = "query($pull: ID!) { node(id: $pull) { ... on PullRequest { reviewDecision \
            latestOpinionatedReviews(first: 100, writersOnly: true) { nodes { state author { __typename } commit { oid } } } } } }";
        let answer = self.client.graphql(query, json!({"pull": pull.node_id})).await?;
        if !is_approved(&answer["data"]["node"], commit) {
            let why = "no rule of its branch waits for a review, and no person has approved this commit; merge it yourself, \
                       and require an approving review on the branch";
            let what = format!("auto-merge of pull request #{}", pull.number);
            return Err(Error::Refused { what, status: 200, why: why.into() });
        }
        let query = "mutation($pull: ID!, $method: PullRequestMergeMethod!, $head: GitObjectID!) { \
            mergePullRequest(input: {pullRequestId: $pull, mergeMethod: $method, expectedHeadOid: $head}) { clientMutationId } }";
        self.client.graphql(query, json!({"pull": pull.node_id, "method": method, "head": commit})).await?;
        tracing::info!(number = pull.number, "an approved pull request was merged");
        Ok(())
    }
}

/// Returns whether a person has approved a commit. `reviewDecision` alone may rest on the approval of an earlier proposal.
fn is_approved(pull: &Value, commit: &str) -> bool {
    let approves = |review: &Value| {
        review["state"] == "APPROVED"
            && review["author"]["__typename"] == "User"
            && review["commit"]["oid"] == commit
    };
    let mut reviews = pull["latestOpinionatedReviews"]["nodes"].as_array().into_iter().flatten();
    pull["reviewDecision"] == "APPROVED" && reviews.any(approves)
}

fn title(request: &PullRequest) -> String {
    request.title.chars().take(TITLE_CHARS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_approval_of_a_person_for_this_commit_counts() {
        let counts = |decision: Option<&str>, author: &str, commit: &str| {
            let review =
                json!({"state": "APPROVED", "author": {"__typename": author}, "commit": {"oid": commit}});
            is_approved(
                &json!({"reviewDecision": decision, "latestOpinionatedReviews": {"nodes": [review]}}),
                "new",
            )
        };
        assert!(counts(Some("APPROVED"), "User", "new"));
        assert!(!counts(Some("APPROVED"), "User", "old"));
        assert!(!counts(Some("APPROVED"), "Bot", "new"));
        assert!(!counts(None, "User", "new"));
    }
}
