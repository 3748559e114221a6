// What routers do to a connection: they fragment its packets, or say that they are too big.

// Gives an IPv4 packet its new addresses. Returns what that does to the sum of TCP's pseudo header.
INLINE u64 readdress(struct ip4 *ip, const struct side *s)
{
    u64 sum = 0;
    PUT(sum, ip->from, s->new_from.word[3]);
    PUT(sum, ip->to, s->new_to.word[3]);
    ip->ttl = HOPS;
    sum_up(ip);
    return sum;
}

// A fragment without TCP's header goes where the first one went. One that overtakes the first is lost.
INLINE int later_fragment(struct __sk_buff *skb, struct ip4 *ip)
{
    struct datagram key = { ip->from, ip->to, ip->id };
    u32 *found = map_lookup(&datagrams, &key);
    struct place p;
    if (!found || !place_of(*found, &p) || (state_of(&p) != SPLICED && state_of(&p) != OVERLAP))
        return NOT_OURS;
    if (p.c->manners & STRIP_ECN)
        ip->tos &= ~3;
    readdress(ip, p.s);
    return send_to(skb, p.s->interface);
}

// The router tells the floating IP, but it is the peer who must send smaller segments (RFC 1191, RFC 8201). The daemon
// tells it. This is read here because a stateful firewall on the node knows no such connection, and drops the error.
INLINE int router_error(struct __sk_buff *skb, const int v6)
{
    struct {
        u8 type, code;
        u16 sum;
        u32 mtu;
    } error;
    struct {
        u16 from, to;
        u32 seq;
    } t;
    struct flow key = {};
    const u32 quoted = L4(v6) + sizeof error;
    if (load(skb, L4(v6), &error, sizeof error) || (v6 ? error.type != 2 : error.type != 3 || error.code != 4)
        || load(skb, quoted + L4(v6) - ETHERNET, &t, sizeof t))
        return NOT_OURS;
    if (v6) {
        struct ip6 ip;
        if (load(skb, quoted, &ip, sizeof ip) || ip.next != 6)
            return NOT_OURS;
        key.from = ip.to;
        key.to = ip.from;
    } else {
        struct ip4 ip;
        if (load(skb, quoted, &ip, sizeof ip) || ip.version != 0x45 || ip.protocol != 6)
            return NOT_OURS;
        mapped(&key.from, ip.to);
        mapped(&key.to, ip.from);
    }
    key.from_port = t.to;
    key.to_port = t.from;
    struct place p;
    if (!find(&key, &p) || (state_of(&p) != SPLICED && state_of(&p) != OVERLAP))
        return NOT_OURS;

    // Only about a segment that is in flight (RFC 5927).
    u32 seq = swap32(t.seq) - p.other->add_seq;
    if (before(swap32(t.seq), p.s->acked) || before(p.other->seq, seq))
        return NOT_OURS;
    p.other->mtu = swap32(error.mtu);
    tell(&p, TOO_BIG, seq);
    return NOT_OURS;
}
