//! Node locations and the latency between them.
//!
//! A topology gives the round-trip time between each pair of locations, as published by providers
//! or shown by `ping`. A message takes half of that, with 5 % jitter. The three named topologies
//! use IBM Cloud's averages for 27 July to 25 August 2024 (from [its documentation]): Dallas for
//! the zones of a region, and Washington, London and Tokyo for continents.
//!
//! [its documentation]: https://github.com/ibm-cloud-docs/vpc/blob/master/_include-segments/network-latency.md

use super::Delay;
use crate::names;
use locklab_contract::id::NodeId;
use locklab_contract::text::duration;
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

/// The locations of the nodes and the latency between them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(try_from = "Form", into = "Form")]
pub struct Topology {
    /// The round-trip time between each pair of locations.
    pub round_trips: RoundTrips,
    /// The locations of the servers, assigned round-robin.
    pub servers: Vec<String>,
    /// The locations of the clients, assigned round-robin.
    pub clients: Vec<String>,
    /// The location of the storage.
    pub storage: String,
}

/// The round-trip time between each pair of locations.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RoundTrips {
    /// A named topology.
    Known(KnownTopology),
    /// A table by pair of locations, in either order.
    Own(BTreeMap<String, BTreeMap<String, Duration>>),
}

/// A topology based on published measurements.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum KnownTopology {
    /// One zone of a region: `zone`.
    OneZone,
    /// The zones of a region: `zone-1`, `zone-2`, `zone-3`.
    ThreeZones,
    /// `america`, `europe` and `asia`.
    ThreeContinents,
}

/// Round-trip times between locations, in microseconds.
type Figures = &'static [(&'static str, &'static str, u64)];

impl KnownTopology {
    /// All named topologies.
    pub(crate) const ALL: [Self; 3] = [Self::OneZone, Self::ThreeZones, Self::ThreeContinents];

    /// Returns its name in scenario files.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::OneZone => "one-zone",
            Self::ThreeZones => "three-zones",
            Self::ThreeContinents => "three-continents",
        }
    }

    fn figures(self) -> Figures {
        match self {
            Self::OneZone => &[("zone", "zone", 90)],
            Self::ThreeZones => &[
                ("zone-1", "zone-1", 90),
                ("zone-2", "zone-2", 90),
                ("zone-3", "zone-3", 80),
                ("zone-1", "zone-2", 2_030),
                ("zone-1", "zone-3", 2_200),
                ("zone-2", "zone-3", 2_180),
            ],
            Self::ThreeContinents => &[
                ("america", "america", 90),
                ("europe", "europe", 90),
                ("asia", "asia", 90),
                ("america", "europe", 75_000),
                ("america", "asia", 164_000),
                ("europe", "asia", 243_000),
            ],
        }
    }
}

impl RoundTrips {
    /// Returns the round-trip time between two locations, if it is known.
    pub fn between(&self, one: &str, other: &str) -> Option<Duration> {
        match self {
            Self::Known(known) => {
                let is = |(from, to, _): &&(&str, &str, u64)| {
                    (*from, *to) == (one, other) || (*from, *to) == (other, one)
                };
                let found = known.figures().iter().find(is)?;
                Some(Duration::from_micros(found.2))
            }
            Self::Own(times) => {
                let time = |from: &str, to: &str| times.get(from)?.get(to).copied();
                time(one, other).or_else(|| time(other, one))
            }
        }
    }

    /// Returns the names of the locations, in order.
    pub(crate) fn places(&self) -> Vec<&str> {
        let places: BTreeSet<&str> = match self {
            Self::Known(known) => {
                known.figures().iter().flat_map(|(one, two, _)| [*one, *two]).collect()
            }
            Self::Own(times) => {
                let inner = times.values().flat_map(BTreeMap::keys);
                times.keys().chain(inner).map(String::as_str).collect()
            }
        };
        places.into_iter().collect()
    }
}

/// A reason why nodes cannot be placed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TopologyError {
    /// No built-in topology has this name.
    #[error("{}", names::unknown("topology", .0, KnownTopology::ALL.map(KnownTopology::name)))]
    UnknownTopology(String),
    /// A location is unknown.
    #[error("{}", names::unknown("place", .place, .known.iter().map(String::as_str)))]
    UnknownPlace {
        /// The location.
        place: String,
        /// The locations that can be used.
        known: Vec<String>,
    },
    /// A location belongs to another built-in topology than the rest.
    #[error(
        "`{place}` cannot be combined with the other places, which belong to a different \
         topology; use one of: {}",
        .known.join(", ")
    )]
    OtherTopology {
        /// The location.
        place: String,
        /// The locations that can be used.
        known: Vec<String>,
    },
    /// The servers or the clients have no location.
    #[error("`servers` and `clients` each need at least one location")]
    NoLocation,
    /// The round-trip time between two locations is missing.
    #[error("`round_trips` has no entry for `{0}` and `{1}`")]
    NoRoute(String, String),
}

impl TopologyError {
    fn unknown_place<'a>(place: &str, known: impl IntoIterator<Item = &'a str>) -> Self {
        let known = known.into_iter().map(str::to_owned).collect();
        Self::UnknownPlace { place: place.to_owned(), known }
    }
}

impl Topology {
    /// Returns the regions in which it places nodes.
    pub fn regions(&self) -> BTreeSet<&str> {
        let all = self.servers.iter().chain(&self.clients).chain([&self.storage]);
        all.map(String::as_str).collect()
    }

    /// Returns the named topology that contains this location, with all nodes in its first
    /// location.
    ///
    /// # Errors
    ///
    /// Fails with a suggestion if no topology contains the location.
    pub fn with_place(place: &str) -> Result<Self, TopologyError> {
        let has = |known: &KnownTopology| known.figures().iter().any(|(from, ..)| *from == place);
        let all = KnownTopology::ALL.into_iter();
        let known = all.clone().find(has).ok_or_else(|| {
            let places = all.flat_map(|known| known.figures()).map(|(from, ..)| *from);
            TopologyError::unknown_place(place, places.collect::<BTreeSet<&str>>())
        })?;
        let first = known.figures()[0].0.to_owned();
        Ok(Self {
            round_trips: RoundTrips::Known(known),
            servers: vec![first.clone()],
            clients: vec![first.clone()],
            storage: first,
        })
    }

    /// Moves all clients to this location.
    ///
    /// # Errors
    ///
    /// Fails if the location is unknown or has no route to the other nodes.
    pub fn with_clients_in(self, place: &str) -> Result<Self, TopologyError> {
        Self { clients: vec![place.to_owned()], ..self }.check()
    }

    /// Assigns the servers to these locations, round-robin.
    ///
    /// # Errors
    ///
    /// As [`with_clients_in`](Self::with_clients_in).
    pub fn with_servers_in(self, places: &[String]) -> Result<Self, TopologyError> {
        Self { servers: places.to_vec(), ..self }.check()
    }

    /// Returns the location of a node.
    pub fn place(&self, node: NodeId) -> &str {
        let of = |places: &'_ [String], index: usize| index % places.len().max(1);
        match node {
            NodeId::Server(id) => &self.servers[of(&self.servers, id.index())],
            NodeId::Client(id) => &self.clients[of(&self.clients, id.index())],
            NodeId::Storage => &self.storage,
        }
    }

    /// Returns the one-way delay between two locations.
    ///
    /// # Panics
    ///
    /// Panics if the pair has no round-trip time. A topology that was read from a file is complete.
    pub(crate) fn delay(&self, from: &str, to: &str) -> Delay {
        let round_trip = self.round_trips.between(from, to);
        let round_trip = round_trip.unwrap_or_else(|| panic!("no route from `{from}` to `{to}`"));
        Delay::Uniform(round_trip * 19 / 40, round_trip * 21 / 40)
    }

    /// Returns the delays between all locations in use.
    pub fn delays(&self) -> impl Iterator<Item = Delay> {
        let places: BTreeSet<&String> =
            self.servers.iter().chain(&self.clients).chain([&self.storage]).collect();
        let from = places.clone();
        let pairs = from
            .into_iter()
            .flat_map(move |from| places.clone().into_iter().map(move |to| (from, to)));
        pairs.map(|(from, to)| self.delay(from, to))
    }

    /// Checks that all locations and round-trip times are known.
    fn check(self) -> Result<Self, TopologyError> {
        if self.servers.is_empty() || self.clients.is_empty() {
            return Err(TopologyError::NoLocation);
        }
        let places = self.round_trips.places();
        let used: BTreeSet<&String> =
            self.servers.iter().chain(&self.clients).chain([&self.storage]).collect();
        for place in &used {
            if !places.contains(&place.as_str()) {
                let is_built_in = matches!(self.round_trips, RoundTrips::Known(_));
                return Err(match is_built_in && Self::with_place(place).is_ok() {
                    true => TopologyError::OtherTopology {
                        place: (*place).clone(),
                        known: places.iter().map(|it| (*it).to_owned()).collect(),
                    },
                    false => TopologyError::unknown_place(place, places.iter().copied()),
                });
            }
        }
        for one in &used {
            for other in &used {
                if self.round_trips.between(one, other).is_none() {
                    return Err(TopologyError::NoRoute((*one).clone(), (*other).clone()));
                }
            }
        }
        Ok(self)
    }
}

/// A topology in a file.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Form {
    servers: Vec<String>,
    clients: Vec<String>,
    storage: String,
    round_trips: RoundTripsForm,
}

#[derive(Serialize)]
#[serde(untagged)]
enum RoundTripsForm {
    Known(String),
    Own(BTreeMap<String, BTreeMap<String, Time>>),
}

impl<'de> Deserialize<'de> for RoundTripsForm {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Visitor;

        impl<'de> serde::de::Visitor<'de> for Visitor {
            type Value = RoundTripsForm;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a topology name, or a table of round-trip times between locations")
            }

            fn visit_str<E: serde::de::Error>(self, name: &str) -> Result<RoundTripsForm, E> {
                Ok(RoundTripsForm::Known(name.to_owned()))
            }

            fn visit_map<A: serde::de::MapAccess<'de>>(
                self,
                map: A,
            ) -> Result<RoundTripsForm, A::Error> {
                BTreeMap::deserialize(serde::de::value::MapAccessDeserializer::new(map))
                    .map(RoundTripsForm::Own)
            }
        }

        from.deserialize_any(Visitor)
    }
}

#[derive(Serialize, Deserialize)]
#[serde(transparent)]
struct Time(#[serde(with = "duration")] Duration);

impl TryFrom<Form> for Topology {
    type Error = TopologyError;

    fn try_from(form: Form) -> Result<Self, TopologyError> {
        let round_trips = match form.round_trips {
            RoundTripsForm::Known(name) => {
                let found = KnownTopology::ALL.into_iter().find(|known| known.name() == name);
                RoundTrips::Known(found.ok_or(TopologyError::UnknownTopology(name))?)
            }
            RoundTripsForm::Own(times) => RoundTrips::Own(
                times
                    .into_iter()
                    .map(|(from, to)| {
                        (from, to.into_iter().map(|(to, Time(time))| (to, time)).collect())
                    })
                    .collect(),
            ),
        };
        let Form { servers, clients, storage, .. } = form;
        Self { round_trips, servers, clients, storage }.check()
    }
}

impl From<Topology> for Form {
    fn from(topology: Topology) -> Self {
        let Topology { round_trips, servers, clients, storage } = topology;
        let timed = |to: BTreeMap<String, Duration>| {
            to.into_iter().map(|(to, time)| (to, Time(time))).collect()
        };
        let round_trips = match round_trips {
            RoundTrips::Known(known) => RoundTripsForm::Known(known.name().to_owned()),
            RoundTrips::Own(times) => {
                RoundTripsForm::Own(times.into_iter().map(|(from, to)| (from, timed(to))).collect())
            }
        };
        Self { servers, clients, storage, round_trips }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use locklab_contract::id::{ClientId, ServerId};

    fn read(text: &str) -> Result<Topology, String> {
        toml::from_str(text).map_err(|error| error.message().to_owned())
    }

    const PLACES: &str =
        "servers = [\"america\"]\nclients = [\"asia\", \"europe\"]\nstorage = \"america\"";

    #[test]
    fn nodes_are_placed_round_robin() {
        let topology =
            read(&format!("round_trips = \"three-continents\"\n{PLACES}")).expect("right");
        let place = |client| topology.place(NodeId::Client(ClientId(client)));
        assert_eq!([place(1), place(2), place(3)], ["asia", "europe", "asia"]);
        assert_eq!(topology.place(NodeId::Server(ServerId(7))), "america");
        let ms = Duration::from_millis;
        assert_eq!(
            topology.delay("america", "europe"),
            Delay::Uniform(ms(75) * 19 / 40, ms(75) * 21 / 40)
        );
        assert_eq!(topology.delays().map(Delay::longest).max(), Some(ms(243) * 21 / 40));
    }

    #[test]
    fn every_known_topology_is_complete() {
        for known in KnownTopology::ALL {
            let round_trips = RoundTrips::Known(known);
            let places = round_trips.places();
            for (one, other) in
                places.iter().flat_map(|one| places.iter().map(move |other| (one, other)))
            {
                assert!(round_trips.between(one, other).is_some(), "{known:?}: {one} to {other}");
            }
        }
    }

    #[test]
    fn an_error_names_the_missing_or_unknown_part() {
        let complaint =
            |round_trips: &str| read(&format!("{PLACES}\n{round_trips}")).expect_err("wrong");
        assert_eq!(
            complaint("round_trips = \"three-contnents\""),
            "unknown topology `three-contnents`; did you mean `three-continents`?"
        );
        assert_eq!(
            complaint("round_trips = \"one-zone\""),
            "`america` cannot be combined with the other places, which belong to a different \
             topology; use one of: zone"
        );
        let own =
            "round_trips = { america = { america = \"1ms\", asia = \"9ms\", europe = \"5ms\" } }";
        assert_eq!(complaint(own), "`round_trips` has no entry for `asia` and `asia`");
    }
}
