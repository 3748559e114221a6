using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Translates between statuses and the handover messages of the releases up to 0.1.0, so that a pair can be upgraded
/// node by node. Those releases forward old connections by lists, so they get lists. Pure.
/// </summary>
/// <param name="flows">Lists this node's connections.</param>
/// <param name="say">Sends to all members.</param>
internal sealed class LegacyHandover(uint node, Func<IReadOnlyList<FlowKey>> flows, Action<HandoverWord> say)
{
    /// <summary>Keeps a message well below a megabyte.</summary>
    private const int MostFlows = 20_000;

    private readonly HashSet<FlowKey> _listed = [];
    private AddressStatus _told;
    private (HandoverWordKind Kind, int Connections)? _announced;
    private uint _theirRequests, _responded;
    private long? _lastListAt;

    /// <summary>The next <see cref="Tell"/> repeats what new members must know.</summary>
    public void Restart() => _announced = _announced is var (kind, _) ? (kind, -1) : null;

    public void Hear(AddressPeer peer, HandoverWord w, long now)
    {
        var was = peer.Status;
        var idle = new AddressStatus { Mac = w.Station == default ? was.Mac : w.Station };
        switch (w.Kind)
        {
            case HandoverWordKind.Offer or HandoverWordKind.Drains:
                Set(w.Kind == HandoverWordKind.Offer ? idle with { Role = AddressRole.Active, Answers = true }
                    : idle with { Drains = true, Released = was.Released });
                peer.Set(new AddressDetails
                {
                    LeftMs = Math.Max(1, w.LeftMs), Connections = w.Alive, Ports = w.Ports, Clients = w.Flows,
                }, now);
                break;
            case HandoverWordKind.Done:
                _lastListAt = was.Role == AddressRole.Requesting ? now + AddressTimes.LearnMs : _lastListAt;
                Set(idle with { IsStarted = was.IsStarted });
                break;
            case HandoverWordKind.Ask when _announced is not null:
                _listed.Clear();
                List(new HandoverWord(HandoverWordKind.Flows));
                break;
            case HandoverWordKind.Mute:
                peer.ForwardUntil = was.Drains ? now + AddressTimes.TicketMs + AddressTimes.LearnMs : peer.ForwardUntil;
                Set(w.To != node ? was with { IsStarted = true }
                    : idle with { IsStarted = true, Role = AddressRole.Requesting, Request = ++_theirRequests });
                break;
            case HandoverWordKind.Muted when w.Last:
                long until = peer.DrainsUntil;
                Set(idle with { Drains = true, Released = (node, w.WasSilent ? 0 : _told.Request) });
                peer.Set(peer.Details with { LeftMs = Math.Max(1, until - now), Connections = w.Alive }, now);
                ClientLedger.Hear(peer.Clients, w);
                break;
            case HandoverWordKind.Muted or HandoverWordKind.More:
                ClientLedger.Hear(peer.Clients, w);
                break;
            case HandoverWordKind.Stopped or HandoverWordKind.Declined:
                Set(idle with { IsStopped = w.Kind == HandoverWordKind.Stopped && was.IsStarted, Epoch = _told.Epoch });
                break;
        }

        void Set(AddressStatus status) => peer.Set(status, isLegacy: true);
    }

    /// <summary>Sends the messages that this node's status amounts to.</summary>
    public void Tell(
        AddressMachine machine, AddressStatus s, AddressDetails d, IEnumerable<AddressPeer> peers, long now)
    {
        var before = _told;
        _told = s;
        if (s.Role == AddressRole.Requesting && s.Request != before.Request
            && machine.Giver is { IsLegacy: true } giver)
        {
            say(new HandoverWord(HandoverWordKind.Mute) { To = giver.Node });
        }

        if (s.Role != AddressRole.Active && peers.FirstOrDefault(p => p.IsLegacy
            && p.Status.Role == AddressRole.Requesting && p.Status.Request != _responded) is { } taker)
        {
            _responded = taker.Status.Request;
            List(new HandoverWord(HandoverWordKind.Muted)
            {
                Alive = d.Connections, WasSilent = s.Released != (taker.Node, _responded),
            });
        }

        if (now >= _lastListAt)
        {
            _lastListAt = null;
            List(new HandoverWord(HandoverWordKind.More));
        }

        (HandoverWordKind Kind, int Connections)? leaving = machine.IsOffering ? (HandoverWordKind.Offer, d.Connections)
            : s.Drains ? (HandoverWordKind.Drains, d.Connections) : null;
        if (leaving is var (kind, connections) && leaving != _announced)
        {
            say(new HandoverWord(kind) { Alive = connections, LeftMs = d.LeftMs, Ports = d.Ports, Flows = d.Clients });
        }
        else if (leaving is null && (_announced is not null || (s.Role == AddressRole.Active && before.Role != s.Role)))
        {
            say(new HandoverWord(HandoverWordKind.Done));
        }

        _announced = leaving;
        if (before.IsStarted && !s.IsStarted && !machine.IsOffering)
        {
            say(new HandoverWord(s.IsStopped ? HandoverWordKind.Stopped : HandoverWordKind.Declined));
        }
    }

    private void List(HandoverWord word)
    {
        FlowKey[][] parts = [.. flows().Where(_listed.Add).Chunk(MostFlows).DefaultIfEmpty([])];
        for (int i = 0; i < parts.Length; i++)
        {
            say(word with { Flows = parts[i], Last = i == parts.Length - 1 });
        }
    }
}
