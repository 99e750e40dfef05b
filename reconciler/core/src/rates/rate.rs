//! A value with its source, and how far it can be relied on.

use std::ops::{BitAnd, BitOr};

use jiff::Timestamp;
use qonnect_schema::SignalsSpec;
use qonnect_schema::api::{RateKind, Trust};
use qonnect_schema::documents::catalog::Edition;
use qonnect_schema::documents::series::FeedSeries;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Rate<'a, T = f64> {
    pub(crate) value: T,
    pub(crate) source: Source<'a>,
    pub(crate) trust: Trust,
    /// For a stale value: what has ended.
    pub(crate) ended: Option<Ended<'a>>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Source<'a> {
    Signal(Document<'a>),
    Label,
    DeclaredNode,
    ClusterDefaults,
    Cluster,
    /// An agent has read it at this time.
    Measured(Timestamp),
    Feed(&'a FeedSeries),
    Catalog(Edition),
    /// The catalog's value for a machine of the same size.
    Size(Edition),
    Fleet,
}

/// A document of signals.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Document<'a> {
    pub(crate) path: &'a str,
    pub(crate) spec: &'a SignalsSpec,
}

/// Why a value is stale.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Ended<'a> {
    /// The series of the source has ended at this time, and the value is the mean of its last week.
    Series(Timestamp),
    /// This signal has ended at this time, and the value is from the next source.
    Signal(Document<'a>, Timestamp),
    /// This feed has not been asked yet, and the value is from the next source.
    Awaited(&'a FeedSeries),
}

impl<'a, T> Rate<'a, T> {
    pub(super) fn new(value: T, source: Source<'a>, trust: Trust) -> Self {
        Self { value, source, trust, ended: None }
    }

    pub(super) fn known(value: T, source: Source<'a>) -> Self {
        Self::new(value, source, Trust::Known)
    }

    /// Returns a default of the fleet. It is a guess unless a user has changed it.
    pub(super) fn of_fleet(value: T, built_in: T) -> Self
    where
        T: PartialEq,
    {
        let trust = if value == built_in { Trust::Guess } else { Trust::Known };
        Self::new(value, Source::Fleet, trust)
    }

    pub(crate) fn map<U>(self, change: impl FnOnce(T) -> U) -> Rate<'a, U> {
        let Self { value, source, trust, ended } = self;
        Rate { value: change(value), source, trust, ended }
    }

    /// Makes a value stale that only stands in for a signal that has ended.
    pub(super) fn in_place_of(self, ended: Option<Ended<'a>>) -> Self {
        let stands_in = matches!(self.source, Source::Catalog(_) | Source::Size(_) | Source::Fleet);
        if stands_in && ended.is_some() { Self { trust: Trust::Stale, ended, ..self } } else { self }
    }

    /// Returns the time that the value is from, if it has one.
    pub(crate) fn time(&self) -> Option<Timestamp> {
        match self.source {
            Source::Signal(document) => Some(document.spec.time),
            Source::Measured(time) => Some(time),
            Source::Feed(feed) => Some(feed.time.unwrap_or(feed.fetched)),
            Source::Label
            | Source::DeclaredNode
            | Source::ClusterDefaults
            | Source::Cluster
            | Source::Catalog(_)
            | Source::Size(_)
            | Source::Fleet => None,
        }
    }

    /// Returns true if users have to be told how to make the value known. Feeds have events of their own.
    pub(crate) fn is_unknown(&self) -> bool {
        self.trust >= Trust::Guess
            && !matches!(self.source, Source::Feed(_))
            && !matches!(self.ended, Some(Ended::Awaited(_)))
    }

    /// Returns the source, for people.
    pub(crate) fn describe(&self) -> String {
        let source = match self.source {
            Source::Signal(Document { path, spec }) => format!("{path} ({})", spec.source),
            Source::Label => "labels of its nodes".into(),
            Source::DeclaredNode => "its document's nodes".into(),
            Source::ClusterDefaults => "its document's defaults".into(),
            Source::Cluster => "its document".into(),
            Source::Measured(_) => "measured by its agent".into(),
            Source::Feed(feed) => feed.source.clone(),
            Source::Catalog(edition) => format!("catalog {edition}"),
            Source::Size(edition) => format!("catalog {edition}, by size"),
            Source::Fleet => "the fleet's defaults".into(),
        };
        match self.ended {
            None => source,
            Some(Ended::Awaited(feed)) => format!("{source}, until the feed {} answers", feed.source),
            Some(Ended::Series(at)) => format!("{source}, mean of the week before it ended at {at:.0}"),
            Some(Ended::Signal(Document { path, .. }, at)) => format!("{source}, as {path} ended at {at:.0}"),
        }
    }
}

/// A set of kinds of rates.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct RateKinds(u8);

impl RateKinds {
    pub(crate) fn of(kinds: impl IntoIterator<Item = RateKind>) -> Self {
        Self(kinds.into_iter().fold(0, |bits, kind| bits | (1 << kind as u8)))
    }

    pub(crate) fn has(self, kind: RateKind) -> bool {
        !(self & Self::of([kind])).is_empty()
    }

    pub(crate) fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(crate) fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }
}

impl BitOr for RateKinds {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

impl BitAnd for RateKinds {
    type Output = Self;

    fn bitand(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }
}
