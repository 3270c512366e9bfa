//! A node's network interfaces, and the `ioctl` calls that list them, as in `netdevice(7)`.

use super::super::address::PREFIX_LENGTH;
use super::address::encode_address;
use super::{Outcome, Stop, Turn, fail};
use crate::NodeId;
use libc::*;
use std::net::{Ipv4Addr, SocketAddrV4};

/// The size of an `ifreq`: a name and a value.
const ENTRY_SIZE: usize = size_of::<ifreq>();

#[derive(Clone, Copy, Debug)]
pub(super) struct Interface {
    /// It ends with a zero byte.
    pub(super) name: &'static [u8],
    pub(super) index: i32,
    pub(super) mtu: i32,
    pub(super) flags: i32,
    pub(super) hardware_type: u16,
    pub(super) hardware_address: [u8; 6],
    pub(super) address: Ipv4Addr,
    pub(super) prefix_length: u8,
}

impl Interface {
    pub(super) fn of(node: NodeId) -> [Self; 2] {
        let loopback = Self {
            name: b"lo\0",
            index: 1,
            mtu: 65_536,
            flags: IFF_UP | IFF_LOOPBACK | IFF_RUNNING,
            hardware_type: ARPHRD_LOOPBACK,
            hardware_address: [0; 6],
            address: Ipv4Addr::LOCALHOST,
            prefix_length: 8,
        };
        let [a, b, c, d] = node.address().octets();
        let ethernet = Self {
            name: b"eth0\0",
            index: 2,
            mtu: 1500,
            flags: IFF_UP | IFF_BROADCAST | IFF_RUNNING,
            hardware_type: ARPHRD_ETHER,
            // A locally administered address.
            hardware_address: [2, 0, a, b, c, d],
            address: node.address(),
            prefix_length: PREFIX_LENGTH,
        };
        [loopback, ethernet]
    }

    fn netmask(self) -> Ipv4Addr {
        Ipv4Addr::from_bits(!(u32::MAX >> self.prefix_length))
    }

    fn broadcast(self) -> Ipv4Addr {
        match self.flags & IFF_BROADCAST {
            0 => Ipv4Addr::UNSPECIFIED,
            _ => self.address | !self.netmask(),
        }
    }
}

fn socket_address(host: Ipv4Addr) -> Vec<u8> {
    encode_address(SocketAddrV4::new(host, 0))
}

impl Turn<'_> {
    pub(super) fn interface_request(&mut self, request: Ioctl) -> Outcome {
        let (entry, mut interfaces) = (self.arg(2), Interface::of(self.node).into_iter());
        let value_at = entry.wrapping_add(IFNAMSIZ as u64);
        let value: fn(Interface) -> Vec<u8> = match request {
            SIOCGIFCONF => return self.list_interfaces(entry),
            SIOCGIFNAME => {
                let index = self.read_int(value_at)?;
                let found = interfaces.find(|it| it.index == index).ok_or(Stop::Errno(ENODEV))?;
                self.write(entry, found.name);
                return Ok(0);
            }
            SIOCGIFINDEX => |it| it.index.to_le_bytes().into(),
            SIOCGIFMTU => |it| it.mtu.to_le_bytes().into(),
            SIOCGIFFLAGS => |it| (it.flags as u16).to_le_bytes().into(),
            SIOCGIFADDR => |it| socket_address(it.address),
            SIOCGIFNETMASK => |it| socket_address(it.netmask()),
            SIOCGIFBRDADDR => |it| socket_address(it.broadcast()),
            SIOCGIFHWADDR => {
                |it| [&it.hardware_type.to_le_bytes()[..], &it.hardware_address, &[0; 8]].concat()
            }
            _ => return fail(ENOTTY),
        };
        let name = self.read(entry, IFNAMSIZ)?;
        let found = interfaces.find(|it| name.starts_with(it.name)).ok_or(Stop::Errno(ENODEV))?;
        self.write(value_at, &value(found));
        Ok(0)
    }

    /// Fills in an `ifconf`. Without a buffer, it gets only the size that one would need.
    fn list_interfaces(&mut self, list: u64) -> Outcome {
        let [room, buffer] = self.read_words(list)?;
        let count =
            if buffer == 0 { usize::MAX } else { (room as i32).max(0) as usize / ENTRY_SIZE };
        let entries = Interface::of(self.node).into_iter().take(count).flat_map(|interface| {
            let mut entry = interface.name.to_vec();
            entry.resize(IFNAMSIZ, 0);
            entry.extend(socket_address(interface.address));
            entry.resize(ENTRY_SIZE, 0);
            entry
        });
        let entries: Vec<u8> = entries.collect();
        self.write(buffer, &entries);
        self.write_int(list, entries.len() as i32);
        Ok(0)
    }
}
