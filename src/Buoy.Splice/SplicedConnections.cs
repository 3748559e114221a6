using System.Net;
using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>
/// Looks after the connections that the kernel's part passes: those that were handed over here, and those that other
/// nodes would go on with. On the splicer's thread only.
/// </summary>
internal sealed class SplicedConnections(SpliceKernel kernel, SpliceTable table, PacketBarrier barrier,
    ISpliceOwner owner)
{
    private const int LingerMs = 3000, MostTries = 20, AgainMs = 50;
    private readonly Dictionary<int, SplicedConnection> _byPlace = [];
    private readonly Dictionary<ulong, SplicedConnection> _byTag = [];
    private readonly HashSet<SplicedConnection> _closing = [];

    /// <summary>The addresses that are here. A connection is ours exactly while its address is among them.</summary>
    private readonly HashSet<WireAddress> _held = [];
    private int _all, _ours;

    /// <summary>How many there are, and how many of them pass here; from any thread.</summary>
    public (int All, int Ours) Count => (Volatile.Read(ref _all), Volatile.Read(ref _ours));

    /// <summary>All, wherever they pass.</summary>
    public IEnumerable<SpliceRecord> All => _byPlace.Values.Select(static c => c.Record);

    /// <summary>Those that are not over.</summary>
    public IEnumerable<SplicedConnection> Open => _byPlace.Values.Where(static c => c.OverSince is null);

    /// <summary>All that pass here and are not over: what a node that joins must know.</summary>
    public IEnumerable<SpliceRecord> Ours =>
        _byPlace.Values.Where(static c => c is { IsOurs: true, OverSince: null }).Select(static c => c.Record);

    /// <summary>Something is being closed, and wants <see cref="Turn"/> soon.</summary>
    public bool IsBusy => _closing.Count > 0;

    public void Add(SplicedConnection c)
    {
        _byPlace[c.Place] = c;
        _all++;
        c.IsOurs = _held.Contains(c.Record.Front.Address);
        _ours += c.IsOurs ? 1 : 0;
        if (c.Tag is { } tag)
        {
            _byTag[tag] = c;
        }

        if (!c.IsOurs)
        {
            // The address may have moved during its hand-over.
            Leave(c, SpliceCause.Moved);
        }
    }

    /// <summary>Another node's: it goes on here when its packets come here. False: there is no room.</summary>
    public bool Put(in SpliceRecord record, in Links links, long now)
    {
        if (Find(record) is not null)
        {
            return true;
        }

        // A port may have been used again before the end was told.
        if (Find(record.FromClient) is { } former)
        {
            End(former, SpliceCause.ResetByClient);
        }

        int place = table.Put(record, links, 0);
        if (place >= 0)
        {
            Add(new SplicedConnection(place, record, now));
        }

        return place >= 0;
    }

    /// <summary>It is over at another node. False: it passes here and lives, which that node cannot see.</summary>
    public bool Drop(in SpliceRecord record)
    {
        var c = Find(record);
        if (c is { IsOurs: false })
        {
            End(c, SpliceCause.Ended);
        }

        return c is not { IsOurs: true, OverSince: null };
    }

    /// <summary>
    /// The address is this node's from now on, and so are its connections. They are returned for a wake-up.
    /// </summary>
    public List<SplicedConnection> Take(WireAddress front, long now)
    {
        _ = _held.Add(front);
        var taken = _byPlace.Values.Where(c => !c.IsOurs && c.Record.Front.Address == front).ToList();
        foreach (var c in taken)
        {
            // Its packets went elsewhere. That was no silence, and after 2 GB its numbers look like old ones.
            (c.IsOurs, c.Since) = (true, now);
            kernel[c.Place].Client.Flags &= ~SideFlags.Placed;
            kernel[c.Place].Server.Flags &= ~SideFlags.Placed;
        }

        _ours += taken.Count;
        return taken;
    }

    /// <summary>Another node has the address: its connections are that one's.</summary>
    public void Give(WireAddress front)
    {
        _ = _held.Remove(front);
        foreach (var c in _byPlace.Values.Where(c => c.IsOurs && c.Record.Front.Address == front))
        {
            c.IsOurs = false;
            _ours--;
            Leave(c, SpliceCause.Moved);
        }
    }

    /// <summary>The service ends: nothing passes here any more.</summary>
    public void Stop(WireAddress front)
    {
        _ = _held.Remove(front);
        foreach (var c in _byPlace.Values.Where(c => c.IsOurs && c.Record.Front.Address == front).ToList())
        {
            End(c, SpliceCause.Closed);
        }
    }

    /// <summary>Closes one as if its sockets were here: each end reads the end of the stream.</summary>
    public void Close(ulong tag, SpliceCause cause)
    {
        if (_byTag.TryGetValue(tag, out var c))
        {
            Close(c, cause);
        }
    }

    /// <summary>The kernel's part has something to tell of a place.</summary>
    public void Heard(in KernelEvent what, long now)
    {
        if (_byPlace.TryGetValue(what.Index, out var c) && kernel[what.Index].Tag == what.Tag)
        {
            Check(c, now);
        }
    }

    /// <summary>Once a second: what is over, what is idle, and ends whose message found no room.</summary>
    public void LookAround(long now)
    {
        foreach (var c in _byPlace.Values.ToList())
        {
            Check(c, now);
        }
    }

    /// <summary>Goes on with what is being closed.</summary>
    public void Turn(long now)
    {
        foreach (var c in _closing.ToList())
        {
            var closing = c.Closing!.Value;
            if (closing.Ticket is { } ticket && barrier.IsOver(ticket))
            {
                TakeBack(c, closing, now);
            }
            else if (closing.Ticket is null && now >= closing.AgainMs)
            {
                Hold(c, closing);
            }
        }
    }

    private void Check(SplicedConnection c, long now)
    {
        ref var k = ref kernel[c.Place];
        var both = k.Client.Flags | k.Server.Flags;
        bool reset = (both & SideFlags.SaidReset) != 0;
        if ((both & SideFlags.OpenedAnew) != 0)
        {
            // The port's owner has no memory of it.
            End(c, (k.Client.Flags & SideFlags.OpenedAnew) != 0 ? SpliceCause.ResetByClient
                : SpliceCause.ResetByServer);
        }
        else if (reset || (Has(c.Ended.Client, k.Client) && Has(c.Ended.Server, k.Server)))
        {
            var cause = !reset ? SpliceCause.Ended
                : (k.Client.Flags & SideFlags.SaidReset) != 0 ? SpliceCause.ResetByClient : SpliceCause.ResetByServer;
            c.OverSince ??= now;
            Leave(c, cause);

            // Somebody may have missed the other's last word and repeat his own.
            if (now - c.OverSince >= LingerMs)
            {
                End(c, cause);
            }
        }
        else if (c is { IsOurs: true, Closing: null } && c.Record.IdleSeconds is > 0 and var idle
            && now - Math.Max(c.Since, (long)Math.Max(k.Client.Last, k.Server.Last) / 1_000_000) >= idle * 1000L)
        {
            Close(c, SpliceCause.Idle);
        }

        static bool Has(bool before, in Side side) => before || (side.Flags & SideFlags.SaidEnd) != 0;
    }

    private void Close(SplicedConnection c, SpliceCause cause)
    {
        if (c.Closing is null)
        {
            _ = _closing.Add(c);
            Hold(c, new SpliceClosing(cause, null, 0, 0));
        }
    }

    /// <summary>Nothing may pass while the numbers are read.</summary>
    private void Hold(SplicedConnection c, in SpliceClosing closing)
    {
        kernel.Switch(c.Place, KernelState.Held);
        c.Closing = closing with { Ticket = barrier.Ask() };
    }

    /// <summary>Two sockets at the place where the conversation rests, closed as sockets are.</summary>
    private void TakeBack(SplicedConnection c, in SpliceClosing closing, long now)
    {
        ref var k = ref kernel[c.Place];
        bool known = (k.Client.Flags & k.Server.Flags & SideFlags.Placed) != 0;
        bool rests = known && ((k.Client.Flags | k.Server.Flags) & (SideFlags.SaidEnd | SideFlags.SaidReset)) == 0
            && !c.Ended.Client && !c.Ended.Server
            && k.Client.Ack == k.Server.Sequence + k.Server.AddSequence
                && k.Server.Ack == k.Client.Sequence + k.Client.AddSequence;
        if (known && !rests && closing.Tries < MostTries)
        {
            kernel.Switch(c.Place, KernelState.Spliced);
            c.Closing = closing with { Ticket = null, AgainMs = now + AgainMs, Tries = closing.Tries + 1 };
            return;
        }

        var record = c.Record;
        var (client, server) = (k.Client, k.Server);
        End(c, closing.Cause);
        if (rests)
        {
            uint age = (uint)Math.Max(0, now - ((long)Math.Max(client.Last, server.Last) / 1_000_000)) + 50;
            CloseSocket(record.Front, record.Client, client, server, record.Scales.Client, record.Scales.ForClient,
                age);
            CloseSocket(record.Source, record.Server, server, client, record.Scales.Server, record.Scales.ForServer,
                age);
        }
        else if (known)
        {
            Reset(record.Front, record.Client, client.Ack, client.Sequence);
            Reset(record.Source, record.Server, server.Ack, server.Sequence);
        }
    }

    private static void CloseSocket(in Endpoint local, in Endpoint remote, in Side peer, in Side other, int sendScale,
        int receiveScale, uint age)
    {
        bool clocks = (peer.Flags & SideFlags.HasClock) != 0;
        int fd = TcpRestore.Open(Of(local), Of(remote), new TcpPosition(
            peer.Ack, peer.Sequence, clocks ? other.Clock + other.AddClock + age : null, peer.Window << sendScale)
        {
            Mss = 1200, SendScale = sendScale, ReceiveScale = receiveScale, SelectiveAcks = true,
        });
        if (fd >= 0)
        {
            _ = DataSyscalls.close(fd);
        }
        else
        {
            Reset(local, remote, peer.Ack, peer.Sequence);
        }
    }

    private static void Reset(in Endpoint local, in Endpoint remote, uint number, uint ack)
    {
        try
        {
            using var raw = new RawTcpSocket(local.Address.Address);
            _ = raw.Reset((ushort)local.Port, remote.Address.Address, (ushort)remote.Port, number, ack);
        }
        catch (LinuxException)
        {
            // Whoever speaks next hears from the kernel that nobody is here.
        }
    }

    private static IPEndPoint Of(in Endpoint e) => new(e.Address.Address, e.Port);

    private SplicedConnection? Find(in Flow flow) =>
        kernel.Find(flow) is { } place ? _byPlace.GetValueOrDefault(place) : null;

    /// <summary>That very connection, not another one from the same port.</summary>
    private SplicedConnection? Find(in SpliceRecord record) => Find(record.FromClient) is { } c
        && (c.Record.Source, c.Record.Server, c.Record.Numbers) == (record.Source, record.Server, record.Numbers)
        ? c : null;

    /// <summary>Whoever offered it logs it now, and has room for another. Told once.</summary>
    private void Leave(SplicedConnection c, SpliceCause cause)
    {
        if (c.Tag is { } tag && _byTag.Remove(tag))
        {
            ref var k = ref kernel[c.Place];
            owner.Left(tag, c.Record,
                new SpliceEnd(c.Taken.Client + Passed(k.Client), c.Taken.Server + Passed(k.Server), cause));
        }
    }

    private void End(SplicedConnection c, SpliceCause cause)
    {
        Leave(c, cause);
        _ = _byPlace.Remove(c.Place);
        _ = _closing.Remove(c);
        _all--;
        _ours -= c.IsOurs ? 1 : 0;
        table.Remove(c.Place, c.Record);
        owner.Forgotten(c.Record, passedHere: c.IsOurs);
    }

    /// <summary>The end of a stream has a number too, but is no byte.</summary>
    private static ulong Passed(in Side side) =>
        side.Bytes - ((side.Flags & SideFlags.SaidEnd) != 0 && side.Bytes > 0 ? 1u : 0);
}
