using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

// Runs the AddressGuard and carries out its effects.
public sealed partial class AddressHost
{
    private void RunGuard(Parts p)
    {
        while (_guardEvents.TryDequeue(out var e))
        {
            if (e is AddressPacketReceived { AddressPacket: { Kind: not AddressPacketKind.Claim } seen })
            {
                _node.Yield.OnProbe(seen.Mac, seen.CannotServe);
            }
            else if (e is AddressPacketReceived claim
                && (Conflict.Ignores(claim.AddressPacket, _node, _outage.WasServed, p.Guard.State)
                    || _contest.Takes(claim.AddressPacket)))
            {
                continue;
            }

            p.Guard.PermittedUntil = _node.LeaseUntil();
            p.Guard.SpacingMs = _node.SpacingMs;
            p.Guard.Yields = p.Machine.IsUnproven;
            // An early takeover is for an address that the cluster still has on the other node.
            p.Guard.RunsElsewhere = p.Guard.State == GuardState.Probing && !p.Machine.Watch.Suspects
                && RunsElsewhere;
            foreach (var effect in p.Guard.Handle(e, Now))
            {
                Carry(p, effect);
            }
        }
    }

    private void Carry(Parts p, GuardEffect effect)
    {
        var kernel = p.Kernel;
        Action carry = effect switch
        {
            GuardStep step => () => Perform(p, step),
            DropLease d when _isOpen => () => Try("lease", () => kernel.Drop(d.OpenMs)),
            RemoveAddress => () => Try("address", () => kernel.SetAddress(false)),
            BeginAnnouncing => Announce,
            Defend => () => _ = kernel.Send(AddressPacketKind.Claim, p.Machine.Epoch, null),
            QueryOwner ask => () =>
                _node.Link?.Ask(ask.Mac, kernel.Address, holds => OnGuardEvent(new OwnerResponded(ask.Mac, holds))),
            AcquireCompleted answered => () => _events.Enqueue(new AcquireEnded(answered.Refused)),
            GuardAssertionFailed failed => () => Log(AddressNotice.AssertionFailed, failed.Text),
            GuardReport report => () => OnGuardReport(p, report),
            DropLease => static () => { },

            // The AddressMachine learns of a lost address from the guard's state, which is among its facts.
            AddressLost => static () => { },
        };
        carry();
    }

    private void Perform(Parts p, GuardStep step)
    {
        if (GuardSteps.ResultOf(step, p.Kernel, p.Machine.Epoch, p.Settings.Guard.LeaseMs, Now) is { } result)
        {
            _guardEvents.Enqueue(result);
        }
    }

    private void OnGuardReport(Parts p, GuardReport report)
    {
        _node.Count(report.Notice);
        p.Agent.Log(Resource, "guard", true, report.Text + Fields(p, report.Notice));
    }

    internal void Announce() => Try("announcement", () => Kernel?.Announce(Machine!.Epoch, () => AnswersArp));
}
