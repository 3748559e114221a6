// The kernel's part of a spliced connection. The balancer has set the connection up with two sockets. From then on this
// program passes its packets: it adds constants to addresses, ports, sequence numbers and timestamps, and the sockets
// are gone. ACKs travel from end to end, so no byte lives only here, and any node with the constants can go on.
//
// Build: ./build.sh (clang). The product loads the object file beside this one.
#include "layout.h"
#include "packet.h"
#include "routers.h"
#include "sockets.h"

// No packet of a connection is further than this from the one before it.
#define NEAR (1 << 26)

// Notes how far a peer has come. A stray packet misleads only until the next real one.
INLINE void note(const struct place *p, u32 to, u32 ack, u32 window, u32 flags)
{
    struct side *s = p->s;
    s32 ahead = to - s->seq, acks = ack - s->acked;
    if (!(s->flags & PLACED)) {
        s->flags |= PLACED;
        s->bytes += (s64)ahead < -NEAR || (s64)s->bytes + ahead < 0 ? 0 : ahead;
        s->seq = to;
        acks = 0;
    } else if (ahead > NEAR || ahead < -NEAR) {
        s->seq = to;
        return;
    } else if (ahead > 0 || acks > 0) {    // keepalives are no activity
        s->last = now();
        if (ahead > 0) {
            s->bytes += ahead;
            s->seq = to;
        }
    }

    // A packet that was overtaken takes no ACK back.
    if (acks >= 0 || acks < -NEAR) {
        s->acked = ack;
        s->window = window;
    }
    s->packets++;
    if (flags & FIN)
        tell_once(p, SAID_FIN);
}

// A RST counts only at the number that its receiver expects (RFC 5961, 3.2). Others are passed on and end nothing: the
// receiver answers them with an ACK, and a sender that means it repeats the RST at that number.
INLINE void note_reset(const struct place *p, u32 seq)
{
    if (seq == p->s->seq || seq == p->other->acked + p->other->add_ack)
        tell_once(p, SAID_RST);
    else
        p->s->flags |= STRAY_RST;
}

// A SYN may be an old duplicate, so it ends nothing (RFC 5961, 4.2). The daemon sends the challenge ACK.
INLINE int opened_anew(const struct place *p, const struct flow *key, u32 state)
{
    u32 mine = p->s->flags, others = p->other->flags;
    if (state != CLOSING && !((mine | others) & SAID_RST) && !(mine & others & SAID_FIN)) {
        tell(p, PROBE, 0);
        return TC_ACT_SHOT;
    }
    void *more;
    if (map_delete(&flows, key) && (more = further_flows()))
        map_delete(more, key);
    tell_once(p, OPENED_ANEW);
    return NOT_OURS;
}

// seq: the packet's number, or one in the receiver's window. taken: what is acknowledged in the peer's name.
INLINE int forward(struct __sk_buff *skb, const int v6, const struct place *p, u32 seq, u32 taken)
{
    void *data = DATA(skb), *end = END(skb);
    struct tcp *t = data + L4(v6);
    if ((void *)(t + 1) > end)
        return TC_ACT_SHOT;
    struct side *s = p->s;
    u32 *w = (void *)t, was = w[3], words = (t->offset >> 4) - 5, strip_ecn = p->c->manners & STRIP_ECN;
    u64 addresses = 0, rest = 0;    // the pseudo header's part of TCP's sum, and the segment's

    // Where only one end knows ECN, a mark of congestion becomes a loss (RFC 6040, 4.2).
    if (v6) {
        struct ip6 *ip = data + ETHERNET;
        if (strip_ecn) {
            if ((ip->version & swap32(0x300000)) == swap32(0x300000))
                return TC_ACT_SHOT;
            ip->version &= ~swap32(0x300000);
        }
        ip->hops = HOPS;
        for (int i = 0; i < 4; i++) {
            PUT(addresses, ip->from.word[i], s->new_from.word[i]);
            PUT(addresses, ip->to.word[i], s->new_to.word[i]);
        }
    } else {
        struct ip4 *ip = data + ETHERNET;
        if (strip_ecn) {
            if ((ip->tos & 3) == 3)
                return TC_ACT_SHOT;
            ip->tos &= ~3;
        }
        if (ip->fragment & swap16(MORE_FRAGMENTS)) {
            struct datagram key = { ip->from, ip->to, ip->id };
            u32 value = p->value;
            map_update(&datagrams, &key, &value, BPF_ANY);
        }

        // A sender that does not hear of the path's MTU would hang. Then the router may fragment.
        if (s->mtu && (skb->gso_size ? skb->gso_size + 40 + words * 4 : swap16(ip->length)) > s->mtu)
            ip->fragment &= ~swap16(MAY_NOT_FRAGMENT);
        addresses = readdress(ip, s);
    }
    if (strip_ecn)
        t->flags &= ~(ECE | CWR);
    PUT(rest, w[0], (u32)s->new_from_port | (u32)s->new_to_port << 16);
    PUT(rest, w[1], swap32(seq + s->add_seq));
    if (t->flags & ACK)
        PUT(rest, w[2], swap32(swap32(t->ack) + taken + s->add_ack));
    if (s->shift_window || taken) {
        u32 scale = s->window_scale & 15, room = (u32)swap16(t->window) << scale;
        room = room > taken ? room - taken : 0;
        u32 window = room >> ((scale - s->shift_window) & 15);
        t->window = swap16((u16)(window > 65535 ? 65535 : window));
    }
    CHANGE(rest, was, w[3]);
    rest += options(s, (void *)(t + 1), end, words, TRANSLATE);
    replace_sum(skb, L4(v6) + 16, 0, fold32(rest), 0);
    replace_sum(skb, L4(v6) + 16, 0, fold32(addresses), BPF_F_PSEUDO_HDR);
    return send_to(skb, s->interface);
}

INLINE int from_peer(struct __sk_buff *skb, const int v6)
{
    gather(skb, L4(v6) + 60);
    void *data = DATA(skb), *end = END(skb);
    if (data + L4(v6) > end)
        return NOT_OURS;
    struct flow key = {};
    u32 length;
    if (v6) {
        struct ip6 *ip = data + ETHERNET;
        if (ip->next != 6)
            return ip->next == 58 ? router_error(skb, 1) : NOT_OURS;
        key.from = ip->from;
        key.to = ip->to;
        length = swap16(ip->length);
    } else {
        struct ip4 *ip = data + ETHERNET;
        if (ip->version != 0x45)
            return NOT_OURS;
        if (ip->protocol != 6)
            return ip->protocol == 1 ? router_error(skb, 0) : NOT_OURS;
        if (ip->fragment & swap16(FRAGMENT_OFFSET))
            return later_fragment(skb, ip);
        if (ip->fragment & swap16(MORE_FRAGMENTS)) {
            // Its id may have been that of another connection's packet.
            struct datagram former = { ip->from, ip->to, ip->id };
            map_delete(&datagrams, &former);
        }
        mapped(&key.from, ip->from);
        mapped(&key.to, ip->to);
        length = swap16(ip->length);
        length = length ? length - sizeof *ip : 0;
    }
    struct tcp *t = data + L4(v6);
    if ((void *)(t + 1) > end)
        return NOT_OURS;
    key.from_port = t->from;
    key.to_port = t->to;
    struct place p;
    if (!find(&key, &p))
        return NOT_OURS;

    // The forwarding rule takes it to the node that has the server's packets. Only one that sees both can end it.
    if (p.c->manners & (p.value & 1 ? SERVER_AWAY : AWAY))
        return NOT_OURS;
    struct side *s = p.s;
    u32 state = state_of(&p), header = (t->offset >> 4) * 4, flags = t->flags;

    // The active node must see both directions, also where one end runs on another node that has the record.
    if (skb->ifindex == LOOPBACK && state == SPLICED && (skb->priority == SILENT || skb->priority == DRAINING)) {
        skb->priority = skb->priority == SILENT ? SILENT : FOREIGN;
        return NOT_OURS;
    }

    // Small frames are padded; segments that the kernel has joined to more than 64 KB say 0.
    u32 payload = (length ? length : skb->len - L4(v6)) - header;
    if (state == FREE || header < sizeof *t || payload > 0x7fffffff)
        return NOT_OURS;
    u32 seq = swap32(t->seq), ack = swap32(t->ack), to = seq + payload + (flags & FIN);
    if (state == LEARNING) {
        // A repeated SYN-ACK says that the server does not know yet.
        if ((flags & (SYN | RST | ACK)) == ACK) {
            options(s, (void *)(t + 1), end, (header - sizeof *t) / 4, READ);
            s->acked = ack;
            s->window = swap16(t->window);
            s->expected = skb->ifindex;

            // Accurate ECN counts in the header's flags, and each socket has its own count.
            s->flags |= t->offset & 1 ? HEARD | ODD_OPTIONS : HEARD;
        }
        return NOT_OURS;
    }
    if (skb->mark == COPY) {
        skb->mark = 0;
        return state == OVERLAP ? ack_to_socket(skb, v6, header, payload, s) : TC_ACT_SHOT;
    }
    if ((flags & (SYN | ACK)) == SYN)
        return opened_anew(&p, &key, state);
    if (flags & SYN)    // the server missed the handshake's last ACK, which the local socket repeats
        return state == OVERLAP ? NOT_OURS : TC_ACT_SHOT;
    if (flags & RST)
        note_reset(&p, seq);
    else if (flags & ACK)
        note(&p, to, ack, swap16(t->window), flags);
    if (state == CLOSING)
        return TC_ACT_SHOT;

    u32 taken = 0;
    if (state == OVERLAP && (flags & (RST | ACK)) == ACK) {
        // The socket answers what it has taken already. It also takes what it had promised room for, and the receiver
        // has none.
        if (to != seq && (before(seq, *(volatile u32 *)&s->expected)
                || (!(s->flags & PASSED) && before(edge_of(p.other), to))))
            return all_to_socket(skb, v6, t, s);

        // The socket needs the ACK of its bytes, and the real sender needs the window: one packet for each.
        if (!before(*(volatile u32 *)&s->sent_to, ack)) {
            u32 mark = skb->mark;
            skb->mark = COPY;
            send_copy(skb, skb->ifindex, BPF_F_INGRESS);
            skb->mark = mark;
        }

        // It refuses an ACK that lags far behind the other socket's (RFC 5961, 5.2).
        u32 known = *(volatile u32 *)&p.other->expected - s->add_ack;
        taken = before(ack, known) ? known - ack : 0;
    }
    if ((flags & (RST | ACK)) != ACK)
        return forward(skb, v6, &p, seq, 0);

    // A sender may be ahead of the receiver's window by what the socket had taken or promised. A NAT does not translate
    // such a packet, and resets the sender.
    if (state == OVERLAP || s->promise) {
        u32 edge = edge_of(p.other);
        if (state != OVERLAP && !before(edge, s->expected + ((u32)s->promise << 12)))
            s->promise = 0;
        if (before(edge, to)) {
            if (to != seq) {
                tell(&p, PROBE, 0);
                return TC_ACT_SHOT;
            }
            seq = p.other->window ? edge - 1 : edge;
        } else if (to != seq)
            s->flags |= PASSED;
    }
    s->ack = ack + taken;
    return forward(skb, v6, &p, seq, taken);
}

// Not what is meant for another MAC address: a switch that floods would make two balancers. Nor another VLAN's frames.
SECTION("tc/arriving") int arriving(struct __sk_buff *skb)
{
    if (skb->pkt_type != 0 || skb->vlan_present)
        return NOT_OURS;
    if (skb->protocol == swap16(0x0800))
        return from_peer(skb, 0);
    if (skb->protocol == swap16(0x86dd))
        return from_peer(skb, 1);
    return NOT_OURS;
}

SECTION("tc/leaving") int leaving(struct __sk_buff *skb)
{
    if (skb->ingress_ifindex)       // forwarded, by us or by the kernel
        return NOT_OURS;

    // The daemon's own packets pass no firewall: it sends frames, and leaves the MAC address to us (Injector.cs).
    u32 *mac = DATA(skb);
    if ((void *)(mac + 2) <= END(skb) && mac[0] == swap32(0x0262756f) && (u16)mac[1] == swap16(0x7900))
        return send_to(skb, skb->ifindex);
    if (skb->protocol == swap16(0x0800))
        return from_socket(skb, 0);
    if (skb->protocol == swap16(0x86dd))
        return from_socket(skb, 1);
    return NOT_OURS;
}

SECTION("license") char license_text[] = "Apache-2.0";
