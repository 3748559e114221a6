using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Translates between statuses and the handover messages of the releases up to 0.1.0, so that a pair can be upgraded
/// node by node. Those releases need lists of the connections to forward, so this class sends such lists. It does no
/// I/O.
/// </summary>
/// <param name="flows">Lists this node's connections.</param>
/// <param name="report">Sends to all members.</param>
internal sealed class LegacyHandover(uint node, Func<IReadOnlyList<FlowKey>> flows, Action<HandoverMessage> report)
{
    /// <summary>Keeps a message well below a megabyte.</summary>
    private const int MaxFlows = 20_000;

    private readonly HashSet<FlowKey> _listed = [];
    private AddressStatus _sent;
    private (HandoverMessageKind Kind, int Connections)? _announced;
    private uint _theirRequests, _responded;
    private long? _lastListAt;

    /// <summary>Makes the next <see cref="SendStatus"/> repeat what new members must know.</summary>
    public void Restart()
    {
        if (_announced is { } announced)
        {
            _announced = (announced.Kind, -1);
        }
    }

    public void Receive(AddressPeer peer, HandoverMessage w, long now)
    {
        var was = peer.Status;
        var idle = new AddressStatus { Mac = w.Mac == default ? was.Mac : w.Mac };
        switch (w.Kind)
        {
            case HandoverMessageKind.Offer or HandoverMessageKind.Drains:
                Set(w.Kind == HandoverMessageKind.Offer
                    ? idle with { Role = AddressRole.Active, AnswersArp = true }
                    : idle with { Drains = true, Released = was.Released });
                peer.Set(new AddressDetails
                {
                    LeftMs = Math.Max(1, w.LeftMs), Connections = w.Alive, Ports = w.Ports, Clients = w.Flows,
                }, now);
                break;
            case HandoverMessageKind.Done:
                if (was.Role == AddressRole.Requesting)
                {
                    _lastListAt = now + AddressTimes.LearnMs;
                }

                Set(idle with { IsStarted = was.IsStarted });
                break;
            case HandoverMessageKind.Ask when _announced is not null:
                _listed.Clear();
                List(new HandoverMessage(HandoverMessageKind.Flows));
                break;
            case HandoverMessageKind.Mute:
                if (was.Drains)
                {
                    peer.ForwardUntil = now + AddressTimes.TicketMs + AddressTimes.LearnMs;
                }

                if (w.To == node)
                {
                    Set(idle with { IsStarted = true, Role = AddressRole.Requesting, Request = ++_theirRequests });
                }
                else
                {
                    Set(was with { IsStarted = true });
                }

                break;
            case HandoverMessageKind.Muted when w.Last:
                long until = peer.DrainsUntil;
                Set(idle with { Drains = true, Released = (node, w.WasMuted ? 0 : _sent.Request) });
                peer.Set(peer.Details with { LeftMs = Math.Max(1, until - now), Connections = w.Alive }, now);
                ClientLedger.Receive(peer.Clients, w);
                break;
            case HandoverMessageKind.Muted or HandoverMessageKind.More:
                ClientLedger.Receive(peer.Clients, w);
                break;
            case HandoverMessageKind.Stopped or HandoverMessageKind.Declined:
                Set(idle with { IsStopped = w.Kind == HandoverMessageKind.Stopped && was.IsStarted,
                    Epoch = _sent.Epoch });
                break;
        }

        void Set(AddressStatus status) => peer.Set(status, isLegacy: true);
    }

    /// <summary>Sends the handover messages that correspond to this node's status.</summary>
    public void SendStatus(
        AddressMachine machine, AddressStatus s, AddressDetails d, IEnumerable<AddressPeer> peers, long now)
    {
        var before = _sent;
        _sent = s;
        if (s.Role == AddressRole.Requesting && s.Request != before.Request
            && machine.CurrentOwner is { IsLegacy: true } giver)
        {
            report(new HandoverMessage(HandoverMessageKind.Mute) { To = giver.Node });
        }

        if (s.Role != AddressRole.Active && peers.FirstOrDefault(p => p.IsLegacy
            && p.Status.Role == AddressRole.Requesting && p.Status.Request != _responded) is { } taker)
        {
            _responded = taker.Status.Request;
            List(new HandoverMessage(HandoverMessageKind.Muted)
            {
                Alive = d.Connections, WasMuted = s.Released != (taker.Node, _responded),
            });
        }

        if (now >= _lastListAt)
        {
            _lastListAt = null;
            List(new HandoverMessage(HandoverMessageKind.More));
        }

        (HandoverMessageKind Kind, int Connections)? leaving = null;
        if (machine.IsOffering)
        {
            leaving = (HandoverMessageKind.Offer, d.Connections);
        }
        else if (s.Drains)
        {
            leaving = (HandoverMessageKind.Drains, d.Connections);
        }

        if (leaving is { } current && leaving != _announced)
        {
            report(new HandoverMessage(current.Kind)
            {
                Alive = current.Connections, LeftMs = d.LeftMs, Ports = d.Ports, Flows = d.Clients,
            });
        }
        else if (leaving is null && (_announced is not null || (s.Role == AddressRole.Active && before.Role != s.Role)))
        {
            report(new HandoverMessage(HandoverMessageKind.Done));
        }

        _announced = leaving;
        if (before.IsStarted && !s.IsStarted && !machine.IsOffering)
        {
            report(new HandoverMessage(s.IsStopped ? HandoverMessageKind.Stopped : HandoverMessageKind.Declined));
        }
    }

    private void List(HandoverMessage message)
    {
        FlowKey[][] parts = [.. flows().Where(_listed.Add).Chunk(MaxFlows).DefaultIfEmpty([])];
        for (int i = 0; i < parts.Length; i++)
        {
            report(message with { Flows = parts[i], Last = i == parts.Length - 1 });
        }
    }
}
