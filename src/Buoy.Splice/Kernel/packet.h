// Headers and checksums.
#define swap32(x) __builtin_bswap32(x)
#define swap16(x) __builtin_bswap16(x)

// The next filter decides. TC_ACT_OK would end the chain, and other people's filters with it (tc-bpf(8)).
#define NOT_OURS TC_ACT_UNSPEC

enum { ETHERNET = 14, HOPS = 64, LOOPBACK = 1 };

// Priorities of this node's own packets for a floating IP whose lease it does not have (LocalRules.cs).
enum { SILENT = 0x62750001, DRAINING, FOREIGN };
enum { FIN = 1, SYN = 2, RST = 4, ACK = 16, ECE = 64, CWR = 128 };
enum { MAY_NOT_FRAGMENT = 0x4000, MORE_FRAGMENTS = 0x2000, FRAGMENT_OFFSET = 0x1fff };

struct ip4 {
    u8 version, tos;
    u16 length, id, fragment;
    u8 ttl, protocol;
    u16 sum;
    u32 from, to;
};

struct ip6 {
    u32 version;
    u16 length;
    u8 next, hops;
    struct address from, to;
};

struct tcp {
    u16 from, to;
    u32 seq, ack;
    u8 offset, flags;
    u16 window, sum, urgent;
};

#define DATA(skb) ((void *)(long)(skb)->data)
#define END(skb) ((void *)(long)(skb)->data_end)
#define L4(v6) (ETHERNET + ((v6) ? sizeof(struct ip6) : sizeof(struct ip4)))

// Ones' complement: what a sum changes by when a word changes.
#define CHANGE(sum, before, after) ((sum) += (u64)(u32)~(before) + (u32)(after))

// Writes a word of a header, and notes what that does to its sum.
#define PUT(sum, word, value) ({ u32 value_ = (value); CHANGE(sum, word, value_); (word) = value_; })

INLINE u32 fold32(u64 s)
{
    s = (s & 0xffffffff) + (s >> 32);
    return (s & 0xffffffff) + (s >> 32);
}

INLINE u16 fold16(u64 s)
{
    s = fold32(s);
    s = (s & 0xffff) + (s >> 16);
    return (s & 0xffff) + (s >> 16);
}

INLINE int before(u32 a, u32 b)
{
    return (s32)(a - b) < 0;
}

INLINE void mapped(struct address *a, u32 v4)
{
    a->word[2] = swap32(0xffff);
    a->word[3] = v4;
}

INLINE void sum_up(struct ip4 *ip)
{
    u32 *w = (void *)ip;
    ip->sum = 0;
    ip->sum = ~fold16((u64)w[0] + w[1] + w[2] + w[3] + w[4]);
}

// Some cards leave the headers outside of the part that can be read at once.
INLINE void gather(struct __sk_buff *skb, u32 bytes)
{
    if (DATA(skb) + bytes > END(skb) && skb->len > (u32)(skb->data_end - skb->data))
        pull(skb, skb->len < bytes ? skb->len : bytes);
}

// To a peer on this node a packet comes in anew, without route and conntrack entry: a container's NAT must see it.
INLINE int send_to(struct __sk_buff *skb, u32 interface)
{
    if (interface != LOOPBACK)
        return send_on(interface, (void *)0, 0, 0);
    u16 *mac = DATA(skb);
    if ((void *)(mac + 3) > END(skb))
        return TC_ACT_SHOT;
    mac[0] = mac[1] = mac[2] = 0;
    return redirect(LOOPBACK, BPF_F_INGRESS);
}

// Where a peer's window ends, in the numbers of whoever sends to it.
INLINE u32 edge_of(const struct side *s)
{
    return s->acked + s->add_ack + (s->window << (s->window_scale & 15));
}

// OF_SOCKET: SACK blocks for bytes that the local socket never sent are emptied. The node's firewall would drop them.
// The echoed timestamp is cleared. It is the real sender's, and may be old: the socket would take its age for the
// round trip, and each retransmission for a needless one.
enum { READ, TRANSLATE, OF_SOCKET };

// Timestamps and SACK blocks, in any order; every stack in use aligns them to words. Returns the sum's change.
INLINE u64 options(struct side *s, u32 *o, void *end, u32 words, const int how)
{
    enum { NOTHING, TSVAL, TSECR, SACK };
    u32 next = NOTHING;
    u64 sum = 0;
    for (u32 i = 0; i < 10; i++) {
        if (i >= words || (void *)(o + i + 1) > end)
            break;
        u32 n = swap32(o[i]);
        if (next == NOTHING) {
            if (n == 0x0101080a)
                next = TSVAL;
            else if ((n & 0xffffff00) == 0x01010500)
                next = SACK + ((n & 0xff) - 2) / 4 - 1;
            else if (n != 0x01010101) {
                s->flags |= ODD_OPTIONS;
                break;
            }
            continue;
        }
        if (next == TSVAL) {
            if (!(s->flags & HAS_TIMESTAMP) || before(s->tsval, n))
                s->tsval = n;
            if (!(s->flags & HAS_TIMESTAMP))
                s->flags |= HAS_TIMESTAMP;
            n += s->add_tsval;
            next = TSECR;
        } else if (next == TSECR) {
            if (how == OF_SOCKET)
                PUT(sum, o[i], 0);
            n += n ? s->add_tsecr : 0;
            next = NOTHING;
        } else {
            if (how == OF_SOCKET && before(s->sent_to, n))
                PUT(sum, o[i], swap32(before(s->acked, s->sent_to) ? s->acked : s->sent_to));
            n += s->add_ack;
            next = next == SACK ? NOTHING : next - 1;
        }
        if (how == TRANSLATE)
            PUT(sum, o[i], swap32(n));
    }
    return sum;
}
