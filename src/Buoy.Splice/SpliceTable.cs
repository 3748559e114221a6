namespace Buoy.Splice;

/// <summary>
/// Allocates the slots of <see cref="SpliceKernel"/>, and converts between a slot and its record. It is not
/// thread-safe.
/// </summary>
public sealed class SpliceTable(SpliceKernel kernel)
{
    private readonly Stack<int> _freeSlots = new();
    private int _next;

    /// <summary>
    /// Takes over the connections that a previous process left in the table, and returns their slots.
    /// </summary>
    public List<int> Adopt()
    {
        var found = new List<int>();
        for (int n = kernel.Capacity - 1; n >= 0; n--)
        {
            int place = KernelSlots.PlaceAt(n);
            var state = kernel[place].State;
            if (state is KernelState.Spliced or KernelState.Closing or KernelState.Overlap)
            {
                // In the Overlap state, what the sockets had not delivered is lost, so the connection must be closed
                // towards both peers.
                kernel.Switch(place, state == KernelState.Overlap ? KernelState.Closing : state);
                _next = Math.Max(_next, n + 1);
                found.Add(place);
            }
            else if (_next > 0)
            {
                _freeSlots.Push(place);
            }

            if (state == KernelState.Learning)
            {
                kernel.Switch(place, KernelState.Free);
            }
        }

        kernel.Sweep();
        return found;
    }

    /// <summary>
    /// Allocates a slot in the Learning state, in which packets still go to the sockets. Returns -1 if the table is
    /// full.
    /// </summary>
    /// <param name="record">The connection's addresses and ports.</param>
    /// <param name="tag">A number that the kernel includes in each event of this slot.</param>
    public int Learn(in SpliceRecord record, uint tag)
    {
        if (!_freeSlots.TryPop(out int place))
        {
            if (_next == kernel.Capacity && !kernel.Grow())
            {
                return -1;
            }

            place = KernelSlots.PlaceAt(_next++);
        }

        kernel[place] = new KernelConnection { Tag = tag, State = KernelState.Learning };
        if (kernel.Add(record.FromClient, place, 0) && kernel.Add(record.FromServer, place, 1))
        {
            return place;
        }

        Remove(place, record);
        return -1;
    }

    /// <summary>Writes how the packets are to be rewritten. What the BPF programs have learnt so far is kept.</summary>
    public void Fill(int place, in SpliceRecord record, in Links links)
    {
        ref var c = ref kernel[place];
        c.IdleSeconds = record.Settings.IdleSeconds;
        c.Manners = record.Settings.StripsEcn ? KernelOptions.StripsEcn : 0;
        kernel.SettingsOf(place) = record.Settings;
        Fill(ref c.Client, record.Source, record.Server, links.Server, record.Numbers.ToServer, record.Numbers.ToClient,
            record.Clocks.ToServer, record.Clocks.ToClient, record.Scales.Client, record.Scales.ForServer);
        Fill(ref c.Server, record.Front, record.Client, links.Client, record.Numbers.ToClient, record.Numbers.ToServer,
            record.Clocks.ToClient, record.Clocks.ToServer, record.Scales.Server, record.Scales.ForClient);
    }

    /// <summary>
    /// Stores another node's connection, which continues here as soon as its packets arrive here. Returns its slot, or
    /// -1 if the table is full.
    /// </summary>
    public int Put(in SpliceRecord record, in Links links, uint tag)
    {
        int place = Learn(record, tag);
        if (place < 0)
        {
            return place;
        }

        Fill(place, record, links);
        Follow(place, record);
        kernel.Switch(place, KernelState.Spliced);
        return place;
    }

    /// <summary>
    /// Applies the progress that another node reports for a connection. What this node has seen itself takes
    /// precedence.
    /// </summary>
    /// <param name="elsewhere">
    /// True if the connection's packets do not arrive here, so that what this node has seen is out of date.
    /// </param>
    public void Follow(int place, in SpliceRecord record, bool elsewhere = true)
    {
        ref var c = ref kernel[place];
        Follow(ref c.Client, record.Delivered.ToServer, record.Delivered.ToClient + record.Numbers.ToClient,
            record.Bytes.Client, record.Ended.Client);
        Follow(ref c.Server, record.Delivered.ToClient, record.Delivered.ToServer + record.Numbers.ToServer,
            record.Bytes.Server, record.Ended.Server);

        void Follow(ref Side side, uint sent, uint acked, ulong bytes, bool ended)
        {
            if (elsewhere || !side.Has(SideFlags.Placed))
            {
                side.Sequence = sent;
                side.Acked = acked;
                side.Bytes = bytes;
                side.Flags = ended ? SideFlags.SaidEnd : SideFlags.None;
            }
        }
    }

    /// <summary>The record that another node would need to continue the connection in a slot.</summary>
    public SpliceRecord this[int place]
    {
        get
        {
            var c = kernel[place];
            var client = Delivered(c.Client, c.Server);
            var server = Delivered(c.Server, c.Client);
            return new SpliceRecord(
                new Endpoint(c.Server.NewTo, c.Server.NewToPortWire),
                    new Endpoint(c.Server.NewFrom, c.Server.NewFromPortWire),
                new Endpoint(c.Client.NewFrom, c.Client.NewFromPortWire),
                    new Endpoint(c.Client.NewTo, c.Client.NewToPortWire),
                new PerDirection(c.Client.AddSequence, c.Server.AddSequence),
                    new PerDirection(c.Client.AddClock, c.Server.AddClock),
                new WindowScales(c.Client.WindowScale, c.Server.WindowScale - c.Server.ShiftWindow,
                    c.Server.WindowScale, c.Client.WindowScale - c.Client.ShiftWindow),
                new PerDirection(client.Number, server.Number), kernel.SettingsOf(place))
            {
                Bytes = (client.Bytes, server.Bytes), Ended = (client.Ended, server.Ended),
            };
        }
    }

    /// <summary>Frees the slot of a connection that has ended, or that has gone back to its sockets.</summary>
    public void Remove(int place, in SpliceRecord record)
    {
        kernel.Switch(place, KernelState.Free);
        kernel.Remove(record.FromClient, place);
        kernel.Remove(record.FromServer, place);
        _freeSlots.Push(place);
    }

    /// <summary>
    /// Returns how much of the sender's data has arrived. It must never be more than that, because a successor node
    /// acknowledges it on behalf of the receiver.
    /// </summary>
    private static (uint Number, ulong Bytes, bool Ended) Delivered(in Side sender, in Side receiver)
    {
        uint number = receiver.Acked + receiver.AddAck;
        long open = Math.Min((int)(sender.Sequence - number), (long)sender.Bytes);
        return (number, (ulong)((long)sender.Bytes - open), sender.Has(SideFlags.SaidEnd) && open <= 0);
    }

    private static void Fill(
        ref Side side, in Endpoint from, in Endpoint to, int link, uint sequence, uint back, uint clock,
            uint clockBack, int own, int told)
    {
        side.NewFrom = from.Address;
        side.NewFromPortWire = from.PortWire;
        side.NewTo = to.Address;
        side.NewToPortWire = to.PortWire;
        side.Interface = link;
        side.AddSequence = sequence;
        side.AddAck = 0u - back;
        side.AddClock = clock;
        side.AddEcho = 0u - clockBack;
        side.WindowScale = own;
        side.ShiftWindow = own - told;
    }
}

/// <summary>The interfaces through which the client and the server are reached.</summary>
public readonly record struct Links(int Client, int Server)
{
    /// <summary>The index of lo, which leads to a peer on this node.</summary>
    public const int Loopback = 1;
}
