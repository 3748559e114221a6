// The memory that the programs share with the daemon. KernelLayout.cs mirrors it. A new daemon takes these maps over
// from the former one, so their sizes and offsets stay, and a new field must mean "nothing" when it is zero.
#include <linux/bpf.h>
#include <linux/pkt_cls.h>

#define SECTION(name) __attribute__((section(name), used))
#define INLINE static __attribute__((always_inline)) inline

typedef __u8 u8;
typedef __u16 u16;
typedef __u32 u32;
typedef __u64 u64;
typedef __s32 s32;
typedef __s64 s64;

// An IPv4 address stands as ::ffff:a.b.c.d. Addresses and ports are in network order, numbers in the host's.
struct address {
    u32 word[4];
};

// A connection as an arriving packet shows it.
struct flow {
    struct address from, to;
    u16 from_port, to_port;
};

// What arrives from one peer, and how it goes on to the other.
struct side {
    struct address new_from, new_to;
    u16 new_from_port, new_to_port;
    u32 interface;                  // where it goes out
    u32 add_seq, add_ack, add_tsval, add_tsecr;
    s32 shift_window;               // above 0: to the left
    u32 window_scale;               // the peer's own
    // While the local sockets exist.
    u32 expected;                   // OVERLAP: the next byte that the local socket expects. LEARNING: the interface
    u32 sent_to;                    // where the local socket's bytes for this peer end. LEARNING: their mark
    // Written here.
    u32 flags;
    u32 tsval, seq;                 // the furthest
    u32 ack;                        // as it was passed on, so with what was acknowledged in the peer's name
    u32 window, acked;              // as the peer said them last
    u32 packets;
    u16 mtu;                        // of the path to the other peer, once a router has named it
    u16 promise;                    // the window that the socket had offered beyond `expected`, in units of 4 KB
    u64 bytes;                      // retransmissions do not count
    u64 last;                       // of the newest progress, nanoseconds of CLOCK_MONOTONIC
};

struct connection {
    u32 state, tag, idle_seconds, manners;  // written by the daemon
    struct side side[2];            // 0: from the client, 1: from the server
};

enum { FREE, LEARNING, OVERLAP, SPLICED, CLOSING };
// manners. AWAY: all nodes get its client's packets, and it is another's. SERVER_AWAY: they get its server's too.
enum { STRIP_ECN = 1, AWAY = 2, SERVER_AWAY = 4 };
enum {
    HEARD = 1,              // more than a handshake has arrived
    HAS_TIMESTAMP = 2, SAID_FIN = 4, SAID_RST = 8, ODD_OPTIONS = 16, OPENED_ANEW = 32,
    PLACED = 64,            // seq and ack were seen here; until then they are another node's last word
    REACHED = 128,          // a packet for this peer left by the interface that the daemon expects
    PASSED = 256,           // some of its bytes went past the local socket
    STRAY_RST = 512,        // a RST came at a number that nobody expects
    PROBE = 1024, TOO_BIG = 2048,   // events only. PROBE: the peers should hear where the other one stands
};

_Static_assert(sizeof(struct flow) == 36 && sizeof(struct side) == 120 && sizeof(struct connection) == 256, "layout");

struct event {
    u32 index, tag, side, what, number;
};

// The fragments of one IPv4 packet.
struct datagram {
    u32 from, to, id;
};

// The loader makes them and fills in their descriptors.
SECTION("maps") int flows, connections, events, datagrams, floating;

// Places beyond the first block, made when it is full (KernelSlots.cs): an array of blocks, and one of a flow table.
SECTION("maps") int more_connections, more_flows;
#define BLOCK 32768

static void *(*map_lookup)(void *, const void *) = (void *)BPF_FUNC_map_lookup_elem;
static long (*map_update)(void *, const void *, const void *, u64) = (void *)BPF_FUNC_map_update_elem;
static long (*map_delete)(void *, const void *) = (void *)BPF_FUNC_map_delete_elem;
static u64 (*now)(void) = (void *)BPF_FUNC_ktime_get_ns;
static long (*replace_sum)(void *, u32, u64, u64, u64) = (void *)BPF_FUNC_l4_csum_replace;
static long (*pull)(void *, u32) = (void *)BPF_FUNC_skb_pull_data;
static long (*load)(const void *, u32, void *, u32) = (void *)BPF_FUNC_skb_load_bytes;
static long (*report)(void *, void *, u64, u64) = (void *)BPF_FUNC_ringbuf_output;
static long (*send_on)(u32, void *, int, u64) = (void *)BPF_FUNC_redirect_neigh;
static long (*redirect)(u32, u64) = (void *)BPF_FUNC_redirect;
static long (*set_length)(void *, u32, u64) = (void *)BPF_FUNC_skb_change_tail;
static long (*send_copy)(void *, u32, u64) = (void *)BPF_FUNC_clone_redirect;
static s32 (*update_sum)(void *, u32) = (void *)BPF_FUNC_csum_update;

// What a flow leads to.
struct place {
    struct connection *c;
    struct side *s, *other;         // s: the sender of such packets
    u32 value;                      // index * 2 + side
};

INLINE int place_of(u32 value, struct place *p)
{
    u32 index = (value >> 1) % BLOCK, block = (value >> 1) / BLOCK;
    struct connection *c;
    if (block) {
        void *more = map_lookup(&more_connections, &block);
        if (!more)
            return 0;
        c = map_lookup(more, &index);

        // Keeps the compiler from joining both calls: the kernel inlines a look-up only for one map.
        asm volatile("" : "+r"(c));
    } else
        c = map_lookup(&connections, &index);
    if (!c)
        return 0;
    p->c = c;
    p->s = value & 1 ? &c->side[1] : &c->side[0];
    p->other = value & 1 ? &c->side[0] : &c->side[1];
    p->value = value;
    return 1;
}

INLINE void *further_flows(void)
{
    u32 only = 0;
    return map_lookup(&more_flows, &only);
}

INLINE int find(const struct flow *key, struct place *p)
{
    u32 *found = map_lookup(&flows, key);
    void *more;
    if (!found && (more = further_flows()))
        found = map_lookup(more, key);
    return found && place_of(*found, p);
}

INLINE u32 state_of(const struct place *p)
{
    return *(volatile u32 *)&p->c->state;
}

INLINE void tell(const struct place *p, u32 what, u32 number)
{
    struct event e = { p->value >> 1, p->c->tag, p->value & 1, what, number };
    report(&events, &e, sizeof e, 0);
}

INLINE void tell_once(const struct place *p, u32 what)
{
    if (!(p->s->flags & what)) {
        p->s->flags |= what;
        tell(p, what, 0);
    }
}
