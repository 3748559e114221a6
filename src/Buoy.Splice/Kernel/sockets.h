// What the local sockets receive and send before and during a hand-over.

// Marks the copy of a packet that comes round again for the local socket.
#define COPY 0x5bacc000

// Linux cannot switch TCP options off for one socket. The balancer asks by the TTL of its SYN (ClientOptions.cs).
enum { ASKING_TTL = 72, WITHOUT_TIMESTAMPS = 1, WITHOUT_SACK = 2 };

// The local socket gets the peer's ACK without the payload, at the number that it expects: it drops any other.
INLINE int ack_to_socket(struct __sk_buff *skb, const int v6, u32 header, u32 payload, struct side *s)
{
    if (payload && set_length(skb, L4(v6) + header, 0))
        return TC_ACT_SHOT;
    void *data = DATA(skb), *end = END(skb);
    struct tcp *t = data + L4(v6);
    if ((void *)(t + 1) > end)
        return TC_ACT_SHOT;
    u64 sum = swap16(6) + swap16((u16)header), change = 0;
    if (v6) {
        struct ip6 *ip = data + ETHERNET;
        CHANGE(change, (u32)ip->length, (u32)swap16((u16)header));
        ip->length = swap16((u16)header);
        for (int i = 0; i < 4; i++)
            sum += (u64)ip->from.word[i] + ip->to.word[i];
    } else {
        struct ip4 *ip = data + ETHERNET;
        ip->length = swap16((u16)(sizeof *ip + header));
        ip->fragment = 0;
        sum_up(ip);
        sum += (u64)ip->from + ip->to;
    }
    u32 *w = (void *)t, w1 = w[1], w3 = w[3], w4 = w[4];
    t->seq = swap32(*(volatile u32 *)&s->expected);
    change += options(s, (void *)(t + 1), end, (header - sizeof *t) / 4, OF_SOCKET);
    t->flags = ACK;
    t->sum = 0;
    for (u32 i = 0; i < 15; i++) {
        if (i * 4 >= header || (void *)(w + i + 1) > end)
            break;
        sum += w[i];
    }
    t->sum = ~fold16(sum);
    CHANGE(change, w1, w[1]);
    CHANGE(change, w3, w[3]);
    CHANGE(change, w4, w[4]);
    update_sum(skb, fold32(change));    // for cards that sum up whole packets
    return NOT_OURS;
}

// The local socket gets the whole packet, but no ACK for more than it has sent.
INLINE int all_to_socket(struct __sk_buff *skb, const int v6, struct tcp *t, struct side *s)
{
    u32 *w = (void *)t, was = w[3], sent_to = *(volatile u32 *)&s->sent_to;
    u64 sum = options(s, (void *)(t + 1), END(skb), (t->offset >> 4) - 5, OF_SOCKET);
    if (before(sent_to, swap32(t->ack)))
        PUT(sum, w[2], swap32(sent_to));
    if (s->flags & PASSED)
        t->flags &= ~FIN;
    CHANGE(sum, was, w[3]);
    replace_sum(skb, L4(v6) + 16, 0, fold32(sum), 0);
    return NOT_OURS;
}

// Offers the server only what the client has offered. Linux aligns these options to words.
INLINE int strip_options(struct __sk_buff *skb, const int v6, u32 without)
{
    struct tcp *t = DATA(skb) + L4(v6);
    u32 *o = (void *)(t + 1);
    if ((void *)(o + 2) > END(skb))
        return NOT_OURS;
    u32 first = swap32(o[1]);       // behind the MSS
    int had_clock = (first & 0xffff) == 0x080a, sack = first >> 16 == 0x0402 || first == 0x01010402;
    if (!had_clock && !sack)
        return NOT_OURS;
    u64 sum = 0;
    u32 permit = sack && !(without & WITHOUT_SACK) ? 0x0402 : 0x0101;
    if (had_clock && !(without & WITHOUT_TIMESTAMPS))
        PUT(sum, o[1], swap32(permit << 16 | 0x080a));
    else {
        if (had_clock) {
            if ((void *)(o + 4) > END(skb))
                return NOT_OURS;
            PUT(sum, o[2], 0x01010101);
            PUT(sum, o[3], 0x01010101);
        }
        PUT(sum, o[1], swap32(0x01010000 | permit));
    }
    replace_sum(skb, L4(v6) + 16, 0, fold32(sum), 0);
    return NOT_OURS;
}

// No router fragments IPv6, so a client that ICMP does not reach must send what every link takes. A listener cannot
// set that for one address. Linux puts the MSS first.
INLINE int clamp_mss(struct __sk_buff *skb, struct tcp *t)
{
    enum { MSS_OPTION = 0x0204 << 16, SMALLEST_IPV6_MSS = 1220 };
    u32 *o = (void *)(t + 1);
    if ((void *)(o + 1) > END(skb) || t->offset >> 4 < 6)
        return NOT_OURS;
    u32 option = swap32(*o);
    if ((option & 0xffff0000) != MSS_OPTION || (option & 0xffff) <= SMALLEST_IPV6_MSS)
        return NOT_OURS;
    u64 sum = 0;
    PUT(sum, *o, swap32(MSS_OPTION | SMALLEST_IPV6_MSS));
    replace_sum(skb, L4(1) + 16, 0, fold32(sum), 0);
    return NOT_OURS;
}

INLINE int from_socket(struct __sk_buff *skb, const int v6)
{
    void *data = DATA(skb), *end = END(skb);
    struct tcp *t = data + L4(v6);
    if ((void *)(t + 1) > end)
        return NOT_OURS;
    struct flow key = {};
    u32 hops;
    if (v6) {
        struct ip6 *ip = data + ETHERNET;
        if (ip->next != 6)
            return NOT_OURS;
        key.from = ip->to;
        key.to = ip->from;
        hops = ip->hops;
    } else {
        struct ip4 *ip = data + ETHERNET;
        if (ip->version != 0x45 || ip->protocol != 6 || (ip->fragment & swap16(FRAGMENT_OFFSET)))
            return NOT_OURS;
        mapped(&key.from, ip->to);
        mapped(&key.to, ip->from);
        hops = ip->ttl;
    }
    if ((t->flags & (SYN | ACK)) == SYN)
        return hops > ASKING_TTL && hops <= ASKING_TTL + 3 && map_lookup(&floating, &key.to)
            ? strip_options(skb, v6, hops - ASKING_TTL) : NOT_OURS;
    if (v6 && (t->flags & (SYN | ACK)) == (SYN | ACK) && map_lookup(&floating, &key.to))
        return clamp_mss(skb, t);
    key.from_port = t->to;
    key.to_port = t->from;
    struct place p;
    if (!find(&key, &p))
        return NOT_OURS;
    u32 state = state_of(&p);
    if (state == LEARNING && !(p.s->flags & REACHED)) {
        // The daemon reads the mark when it has seen the flag.
        *(volatile u32 *)&p.s->sent_to = skb->mark;
        if (skb->ifindex == p.other->interface)
            *(volatile u32 *)&p.s->flags |= REACHED;
    }
    if (state == LEARNING || state == FREE)
        return NOT_OURS;

    // A packet slipped past us, and TCP says "no such connection". The daemon's own resets have a window.
    if (t->flags & RST)
        return t->window ? NOT_OURS : TC_ACT_SHOT;
    if (state != OVERLAP)
        return NOT_OURS;

    // The socket speaks for the real receiver. An ACK that lags by more than a window is refused (RFC 5961), and more
    // room than the receiver has would make the sender lose what it sends.
    u32 *w = (void *)t, was = w[3], ack = p.other->ack + p.other->add_ack;
    u64 sum = 0;
    if (before(p.s->expected, swap32(t->ack)))
        p.s->expected = swap32(t->ack);
    if (before(swap32(t->ack), ack))
        PUT(sum, w[2], swap32(ack));
    s32 room = edge_of(p.other) - swap32(t->ack);
    u32 window = room > 0 ? (u32)room >> ((p.other->window_scale - p.other->shift_window) & 15) : 0;
    t->window = swap16((u16)(window > 65535 ? 65535 : window));

    // The peer must see one clock: it drops what looks older than the last packet (RFC 7323, 5).
    if ((void *)(w + 7) <= end && t->offset >> 4 >= 8 && w[5] == swap32(0x0101080a))
        PUT(sum, w[6], swap32(p.other->tsval + p.other->add_tsval));
    CHANGE(sum, was, w[3]);
    replace_sum(skb, L4(v6) + 16, 0, fold32(sum), 0);
    return NOT_OURS;
}
