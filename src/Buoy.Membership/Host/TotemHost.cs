using System.Security.Cryptography;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;
using Buoy.Membership.Links;
using Buoy.Membership.Totem;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

/// <summary>Receives what a <see cref="TotemHost"/> delivers, in the total order.</summary>
internal interface ITotemSink
{
    void OnConfiguration(ConfigurationChange change);

    void OnMessage(uint sender, EngineChannel channel, ReadOnlySpan<byte> message);

    /// <summary>Called with true when the token is overdue, and with false when it arrives again.</summary>
    void OnSilence(bool silent);
}

/// <summary>
/// Runs the pure <see cref="TotemCore"/>. Each event loop iteration measures how late this node woke up, feeds the core
/// every waiting datagram, and then runs its timers. After each step the core's effects are performed in order.
/// </summary>
internal sealed class TotemHost : IDisposable
{
    /// <summary>A lost Leave costs the others a token time-out, so it is sent several times.</summary>
    private const int LeaveCopies = 3;

    private readonly RingNode _node;
    private readonly RingWire _wire;
    private readonly ITotemSink _sink;
    private readonly RingSeqKeeper _seq;
    private readonly Queue<Effect> _effects = new();
    private readonly MessageHandler _deliver;
    private readonly InquiryHost _inquiries;
    private readonly LinkHandler _feed;
    private EventLoop.LoopTimer? _timer;
    private long _timerDue = long.MaxValue;
    private bool _silent;
    private bool _performing;
    private bool _inTurn;

    public TotemHost(RingNode node, RingWire wire, RingSeqFile seqFile, ulong incarnation, ITotemSink sink)
    {
        _node = node;
        _wire = wire;
        _seq = new RingSeqKeeper(node, seqFile);
        _sink = sink;
        _deliver = (sender, kind, message) => sink.OnMessage(sender, (EngineChannel)kind, message);
        _feed = OnDatagram;
        _inquiries = new InquiryHost(node, wire);
        Links = new LinkHost(node, wire, UpdateMtu);
        Packer = new MessagePacker(wire.MaxContents);
        Core = new TotemCore(node.Config.Totem, node.Id, incarnation, _seq.Load(), Packer,
            RandomNumberGenerator.GetInt32, Allowed(node.Config));
    }

    public TotemCore Core { get; }

    public MessagePacker Packer { get; }

    public MessageAssembler Assembler { get; } = new();

    public LinkHost Links { get; }

    public void Start()
    {
        Core.Start(EventLoop.Now);
        Perform();
        Links.Poll();
    }

    /// <summary>Applies a reloaded configuration.</summary>
    public void Reconfigure()
    {
        UpdateMtu();
        Core.Reconfigure(EventLoop.Now, _node.Config.Totem, Allowed(_node.Config));
    }

    public void UpdateMtu() => Packer.MaxContents = _wire.MaxContents;

    /// <summary>
    /// Queues a message, which the next <see cref="Perform()"/> sends. Returns false if the queue is full.
    /// </summary>
    public bool Queue(EngineChannel channel, ReadOnlySpan<byte> message)
    {
        bool added = Packer.TryAdd((byte)channel, message);
        Core.OnMessageQueued(EventLoop.Now);
        return added;
    }

    /// <summary><see cref="Queue"/>, then <see cref="Perform()"/>.</summary>
    public bool Send(EngineChannel channel, ReadOnlySpan<byte> message)
    {
        bool added = Queue(channel, message);
        Perform();
        return added;
    }

    /// <summary>Announces that this node leaves.</summary>
    public void Leave()
    {
        Core.Leave(EventLoop.Now);
        Core.TakeEffects(_effects);
        foreach (var effect in _effects.OfType<Broadcast>().ToList())
        {
            for (int i = 0; i < LeaveCopies; i++)
            {
                _wire.Send(null, effect.Message, again: false);
            }
        }

        _effects.Clear();
    }

    public void Turn(bool timers)
    {
        if (_node.IsClosed || _inTurn)
        {
            return;
        }

        _inTurn = true;
        try
        {
            Core.BeginTurn(EventLoop.Now);
            _wire.Transport.Drain(_feed);
            if (_node.IsClosed)
            {
                return;
            }

            Core.EndDrain();
            if (timers || Core.NextDeadline <= EventLoop.Now)
            {
                Core.OnTimers(EventLoop.Now);
            }

            Perform();
        }
        finally
        {
            _inTurn = false;
        }
    }

    /// <summary>Performs the effects of the core. A nested call leaves that to the outer one.</summary>
    public void Perform()
    {
        if (_performing)
        {
            return;
        }

        _performing = true;
        try
        {
            Core.TakeEffects(_effects);
            while (!_node.IsClosed && _effects.TryDequeue(out var effect))
            {
                Perform(effect);
                Core.TakeEffects(_effects);
            }

            if (!_node.IsClosed)
            {
                _wire.Flush();
            }
        }
        finally
        {
            _performing = false;
        }

        if (_node.IsClosed)
        {
            return;
        }

        if (Core.IsTokenOverdue != _silent)
        {
            _silent = !_silent;
            _sink.OnSilence(_silent);
        }

        Rearm();
    }

    public void Dispose()
    {
        _timer?.Cancel();
        Links.Dispose();
    }

    private static NodeSet? Allowed(CorosyncConfig config)
    {
        if (config.Nodes.Count > 0 && config.Nodes.All(n => n.NodeId != 0))
        {
            return NodeSet.Of(config.Nodes.Select(n => n.NodeId));
        }

        return null;
    }

    private void OnDatagram(int link, ReadOnlyMemory<byte> datagram, UdpEndpoint from)
    {
        long now = EventLoop.Now;
        if (_node.IsClosed || _node.Options.Loses?.Invoke(link, from) == true
            || !_wire.TryOpen(now, link, datagram.Span, from, Core, out var sender, out var plain))
        {
            return;
        }

        if (LinkMessage.IsLinkMessage(plain))
        {
            Links.OnMessage(now, link, sender.Id, plain);
        }
        else if (MessageCodec.Decode(plain) is { } message)
        {
            Core.OnMessage(now, sender.Id, sender.Incarnation, message);
            Perform();
        }
        else if (InquiryMessage.Decode(plain) is { IsResponse: false } request)
        {
            _inquiries.OnRequest(link, sender.Id, sender.Incarnation, request.Offset);
        }
        else
        {
            _node.Count("drop.malformed");
        }
    }

    private void Rearm()
    {
        long due = Core.NextDeadline;
        if (due >= _timerDue || due == long.MaxValue)
        {
            return;
        }

        _timer?.Cancel();
        _timerDue = due;
        _timer = _node.Loop.Schedule(due - EventLoop.Now, () =>
        {
            _timerDue = long.MaxValue;
            Turn(timers: true);
            if (!_node.IsClosed)
            {
                Rearm();
            }
        });
    }

    private void Perform(Effect effect)
    {
        // Each message of the ring passes here, so the actions are static and allocate nothing.
        Action<TotemHost, Effect> carry = effect switch
        {
            SendTo => static (host, e) => host.Send((SendTo)e),
            Broadcast => static (host, e) => host.SendToAll((Broadcast)e),
            PersistRingSeq => static (host, e) => host._seq.Use(((PersistRingSeq)e).Seq),
            Deliver => static (host, e) => host.Assemble((Deliver)e),
            ConfigurationChange => static (host, e) => host._sink.OnConfiguration((ConfigurationChange)e),
            Note => static (host, e) => host.Log((Note)e),
        };
        carry(this, effect);
    }

    private void Send(SendTo e)
    {
        if (e.NodeId == _node.Id)
        {
            Core.OnOwnMessage(EventLoop.Now, e.Message);
            return;
        }

        _wire.Flush();
        _wire.Send(e.NodeId, e.Message, e.Again);
    }

    private void SendToAll(Broadcast e)
    {
        if (e.Message is RegularMessage regular)
        {
            _wire.AddToBatch(regular);
            return;
        }

        _wire.Flush();
        _wire.Send(null, e.Message, again: false);
    }

    private void Assemble(Deliver e)
    {
        if (!Assembler.OnContents(e.Message.SenderId, e.Message.Contents, _deliver))
        {
            _node.Count("drop.pieces");
        }
    }

    private void Log(Note e) => _node.Options.Log(e.Warning, e.Text);
}
