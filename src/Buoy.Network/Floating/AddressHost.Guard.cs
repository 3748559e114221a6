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
        if (GuardSteps.ResultOf(effect, kernel, p.Machine.Epoch, p.Settings.Guard.LeaseMs, Now) is { } result)
        {
            _guardEvents.Enqueue(result);
        }

        switch (effect)
        {
            case DropLease d when _isOpen:
                Try("lease", () => kernel.Drop(d.OpenMs));
                break;
            case RemoveAddress:
                Try("address", () => kernel.SetAddress(false));
                break;
            case BeginAnnouncing:
                Announce();
                break;
            case Defend:
                _ = kernel.Send(AddressPacketKind.Claim, p.Machine.Epoch, null);
                break;
            case QueryOwner ask:
                _node.Link?.Ask(ask.Mac, kernel.Address, holds => OnGuardEvent(new OwnerResponded(ask.Mac, holds)));
                break;
            case AcquireCompleted answered:
                _events.Enqueue(new AcquireEnded(answered.Refused));
                break;
            case GuardAssertionFailed failed:
                Log(AddressNotice.AssertionFailed, failed.Text);
                break;
            case GuardReport report:
                _node.Count(report.Notice);
                p.Agent.Log(Resource, "guard", true, report.Text + Fields(p, report.Notice));
                break;
        }
    }

    internal void Announce() => Try("announcement", () => Kernel?.Announce(Machine!.Epoch, () => AnswersArp));
}
