namespace Buoy.Membership.Links;

/// <summary>
/// Tracks which links to which peers work, and chooses the links for each datagram (design/ring.md, "Links";
/// knet_* and link_mode of corosync.conf(5)). It is a pure state machine: it takes timed events and returns effects.
/// <code>
///          pong_count responses in a row
///   Down ───────────────────────────────────▶ Up
///     ▲      no response for ping_timeout,     │
///     └──── or the local address is gone ──────┘
/// </code>
/// Every link is pinged each interval, whether it is up or down. Only round trips count, so that a one-way fault takes
/// the link down at both ends. While no link to a peer is up, every datagram is sent on all links, because a cluster
/// that starts or recovers from a total outage must not wait for pong_count responses. Retransmissions and liveness
/// probes always use every link, so that the ring does not depend on how soon a dead link is detected.
/// <para>A path's MTU is measured every pmtud interval and when the link comes up, with pings that must not be
/// fragmented. The largest size that the interface allows is tried first, followed by a binary search.</para>
/// </summary>
public sealed class LinkMonitor
{
    private const long Never = long.MaxValue;

    /// <summary>The lower bound of the MTU search, which every IPv6 path supports.</summary>
    public const int MinMtu = 1280;

    /// <summary>The MTU search stops when its bounds are within this many bytes.</summary>
    private const int MtuPrecision = 8;

    /// <summary>The number of attempts for each size, so that a lost ping is not mistaken for a small MTU.</summary>
    private const int MtuTries = 3;

    private readonly SortedDictionary<(uint Node, int Link), LinkPath> _paths = [];
    private readonly SortedDictionary<int, Local> _links = [];
    private readonly List<LinkEffect> _effects = [];
    private readonly Dictionary<uint, int> _turn = [];
    private LinkMode _mode;
    private long _pmtudInterval;
    private int _fixedMtu;
    private ulong _number;

    private sealed class Local(LinkParameters parameters)
    {
        public LinkParameters Parameters { get; set; } = parameters;
        public bool Here { get; set; }
        public int Mtu { get; set; } = LinkPath.DefaultMtu;
        public long NextPing { get; set; }
    }

    /// <summary>All paths, by peer and link.</summary>
    public IEnumerable<LinkPath> Paths => _paths.Values;

    /// <summary>When <see cref="OnTimers"/> must be called, ms.</summary>
    public long NextDeadline
    {
        get
        {
            long next = Never;
            if (_paths.Count > 0)
            {
                foreach (var link in _links.Values)
                {
                    if (link.Here)
                    {
                        next = Math.Min(next, link.NextPing);
                    }
                }

                foreach (var path in _paths.Values)
                {
                    if (path.IsUp)
                    {
                        next = Math.Min(next, path.SearchAt);
                    }
                }
            }

            return next;
        }
    }

    /// <summary>Applies a configuration. Paths that still exist keep their state.</summary>
    /// <param name="peers">Nodes other than this one.</param>
    /// <param name="pmtudInterval">The interval between MTU measurements, in ms.</param>
    /// <param name="fixedMtu">A fixed MTU in bytes, or 0 to measure it.</param>
    /// <param name="isOn">
    /// Returns whether a peer has an address on a link and responds to pings there. If null, all peers do.
    /// </param>
    public void Configure(
        long now, LinkMode mode, IReadOnlyDictionary<int, LinkParameters> links, IEnumerable<uint> peers,
        long pmtudInterval, int fixedMtu, Func<uint, int, bool>? isOn = null)
    {
        _mode = links.Count == 1 ? LinkMode.Passive : mode;
        _pmtudInterval = pmtudInterval;
        _fixedMtu = fixedMtu;
        foreach (int gone in _links.Keys.Where(l => !links.ContainsKey(l)).ToList())
        {
            _links.Remove(gone);
        }

        foreach (var (number, parameters) in links)
        {
            if (_links.TryGetValue(number, out var known))
            {
                known.Parameters = parameters;
                known.NextPing = Math.Min(known.NextPing, now + parameters.PingInterval);
            }
            else
            {
                _links[number] = new Local(parameters) { NextPing = now };
            }
        }

        var wanted = peers.SelectMany(n => links.Keys.Select(l => (n, l))).Where(p => isOn?.Invoke(p.n, p.l) != false)
            .ToHashSet();
        foreach (var gone in _paths.Keys.Where(k => !wanted.Contains(k)).ToList())
        {
            _paths.Remove(gone);
        }

        foreach (var (node, link) in wanted)
        {
            if (!_paths.ContainsKey((node, link)))
            {
                _paths[(node, link)] = new LinkPath(link, node);
                _links[link].NextPing = now;
            }
        }

        foreach (var path in _paths.Values)
        {
            StartSearch(now, path);
        }
    }

    /// <summary>Called when the local address of a link appears or disappears.</summary>
    /// <param name="mtu">The MTU of its interface, in bytes.</param>
    public void OnLocal(long now, int link, bool here, int mtu)
    {
        if (!_links.TryGetValue(link, out var local) || (local.Here == here && local.Mtu == mtu))
        {
            return;
        }

        local.Here = here;
        if (here)
        {
            local.Mtu = mtu;
        }

        local.NextPing = now;
        foreach (var path in _paths.Values.Where(p => p.Link == link))
        {
            if (!here)
            {
                Down(path, "the local address is gone");
            }

            path.Mtu = Math.Min(path.Mtu, local.Mtu);
            StartSearch(now, path);
        }
    }

    /// <summary>Called when a pong arrives on a link.</summary>
    public void OnPong(long now, uint from, int link, ulong number)
    {
        if (!_paths.TryGetValue((from, link), out var path) || !_links.TryGetValue(link, out var local)
            || path.OnPong(number, now, local.Parameters.PingPrecision) is not { } size)
        {
            return;
        }

        path.LastPong = now;
        if (size > 0)
        {
            OnSizeConfirmed(now, path, size);
            return;
        }

        path.ConsecutivePongs++;
        if (!path.IsUp && path.ConsecutivePongs >= local.Parameters.PongCount && local.Here)
        {
            path.IsUp = true;
            path.UpCount++;
            _effects.Add(new LinkChanged(link, from, true, $"{path.ConsecutivePongs} responses in a row"));
            StartSearch(now, path);
        }
    }

    /// <summary>Sends the pings that are due, and marks links that have timed out as down.</summary>
    public void OnTimers(long now)
    {
        // If this node was late with its own pings, the missing pongs are not the peers' fault.
        if (_links.Values.Any(l => l.Here && now - l.NextPing > l.Parameters.PingInterval / 2))
        {
            OnLate(now);
        }

        foreach (var (number, link) in _links)
        {
            if (!link.Here || link.NextPing > now)
            {
                continue;
            }

            // After a late wake-up, do not send the missed pings in a burst.
            link.NextPing = Math.Max(link.NextPing + link.Parameters.PingInterval, now + 1);
            foreach (var path in _paths.Values)
            {
                if (path.Link != number)
                {
                    continue;
                }

                if (now - path.LastPong >= link.Parameters.PingTimeout)
                {
                    Down(path, $"no response for {link.Parameters.PingTimeout} ms");
                }

                Ping(now, path, 0);
            }
        }

        foreach (var path in _paths.Values)
        {
            if (path.IsUp && path.SearchAt <= now)
            {
                ContinueSearch(now, path);
            }
        }
    }

    /// <summary>
    /// Called when this host was late. That is no peer's fault, so the ping timeout of every link that is up starts
    /// again.
    /// </summary>
    public void OnLate(long now)
    {
        foreach (var path in _paths.Values)
        {
            if (path.IsUp)
            {
                path.LastPong = now;
            }
        }
    }

    /// <summary>Takes the effects of the steps so far.</summary>
    public void TakeEffects(Queue<LinkEffect> into)
    {
        foreach (var effect in _effects)
        {
            into.Enqueue(effect);
        }

        _effects.Clear();
    }

    public bool IsUp(int link, uint node) => _paths.TryGetValue((node, link), out var path) && path.IsUp;

    /// <summary>Returns true if any link to the peer is up.</summary>
    public bool IsReachable(uint node) => _links.Keys.Any(l => IsUp(l, node));

    /// <summary>
    /// Writes the links on which to send a datagram to a peer into <paramref name="into"/>, and returns their number.
    /// </summary>
    /// <param name="everywhere">True for a retransmission or a liveness probe, which is sent on every link.</param>
    public int Route(uint node, bool everywhere, Span<int> into)
    {
        int all = 0, up = 0, best = -1;
        Span<int> links = stackalloc int[into.Length];
        foreach (var (number, link) in _links)
        {
            if (!link.Here || all == into.Length)
            {
                continue;
            }

            into[all++] = number;
            if (_paths.TryGetValue((node, number), out var path) && path.IsUp && !(link.Parameters.IsSpare && up > 0))
            {
                links[up++] = number;
                if (best < 0 || link.Parameters.Priority > _links[best].Parameters.Priority)
                {
                    best = number;
                }
            }
        }

        if (everywhere || up == 0 || all <= 1)
        {
            return all;
        }

        switch (_mode)
        {
            case LinkMode.Passive:
                into[0] = best;
                return 1;
            case LinkMode.RoundRobin:
                int turn = _turn.GetValueOrDefault(node);
                _turn[node] = turn + 1 & int.MaxValue;
                into[0] = links[turn % up];
                return 1;
            default:
                links[..up].CopyTo(into);
                return up;
        }
    }

    /// <summary>The largest IP packet, in bytes, that reaches every peer over every link that is up.</summary>
    public int Mtu
    {
        get
        {
            int mtu = int.MaxValue;
            uint reached = 0;
            foreach (var path in _paths.Values)
            {
                // Paths are sorted by peer and link. So the spare link comes last, and is skipped if an earlier link to
                // the peer is up.
                if (path.IsUp && !(_links[path.Link].Parameters.IsSpare && path.NodeId == reached))
                {
                    mtu = Math.Min(mtu, path.Mtu);
                    reached = path.NodeId;
                }
            }

            if (mtu != int.MaxValue)
            {
                return mtu;
            }

            if (_fixedMtu > 0)
            {
                return _fixedMtu;
            }

            return LinkPath.DefaultMtu;
        }
    }

    private void Down(LinkPath path, string reason)
    {
        path.ConsecutivePongs = 0;
        if (path.IsUp)
        {
            path.IsUp = false;
            path.DownCount++;
            path.SearchAt = Never;
            path.Search = null;
            _effects.Add(new LinkChanged(path.Link, path.NodeId, false, reason));
        }
    }

    private void Ping(long now, LinkPath path, int size)
    {
        path.Sent(++_number, now, size);
        _effects.Add(new SendPing(path.Link, path.NodeId, _number, size));
    }

    // ── MTU ──────────────────────────────────────────────────────────────────────────────────────────────────────

    private void StartSearch(long now, LinkPath path)
    {
        path.Search = null;
        path.SearchAt = path.IsUp && _fixedMtu == 0 ? now : Never;
        if (_fixedMtu > 0)
        {
            SetMtu(path, _fixedMtu);
        }
    }

    private void ContinueSearch(long now, LinkPath path)
    {
        int max = _links[path.Link].Mtu;
        var (good, bad, trying, tries) = path.Search ?? (Math.Min(MinMtu, max), max + 1, max, 0);
        if (tries == MtuTries)
        {
            // No response, so this size is too large. If it was the interface's maximum, try the previous MTU next.
            bool first = trying == max;
            bad = trying;
            trying = first && path.Mtu < max && path.Mtu > good ? path.Mtu : good + ((bad - good) / 2);
            tries = 0;
        }

        if (bad - good <= MtuPrecision)
        {
            FinishSearch(now, path, good);
            return;
        }

        path.Search = (good, bad, trying, tries + 1);
        path.SearchAt = now + Math.Max(100, (long)(4 * path.Latency));
        Ping(now, path, trying);
    }

    private void OnSizeConfirmed(long now, LinkPath path, int size)
    {
        if (path.Search is not { } search || size != search.Trying)
        {
            return;
        }

        int good = size;
        if (search.Bad - good <= MtuPrecision)
        {
            FinishSearch(now, path, good);
            return;
        }

        path.Search = (good, search.Bad, good + ((search.Bad - good) / 2), 0);
        ContinueSearch(now, path);
    }

    private void FinishSearch(long now, LinkPath path, int mtu)
    {
        path.Search = null;
        path.SearchAt = now + _pmtudInterval;
        SetMtu(path, mtu);
    }

    private void SetMtu(LinkPath path, int mtu)
    {
        if (path.Mtu != mtu)
        {
            path.Mtu = mtu;
            _effects.Add(new MtuChanged(path.Link, path.NodeId, mtu));
        }
    }
}
