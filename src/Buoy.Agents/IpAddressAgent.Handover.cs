using System.Net;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;

namespace Buoy.Agents;

/// <summary>
/// Planned moves of guarded addresses: what is done between "stopped" and "started" so that no client notices
/// (<see cref="AddressHandover"/>).
/// </summary>
internal sealed partial class IpAddressAgent
{
    private readonly Dictionary<string, AddressPassage> _passages = [];
    private SocketTable? _sockets;

    /// <summary>Whether something is being started on this node; the executor's.</summary>
    public Func<bool> Busy { get; set; } = static () => false;

    /// <summary>
    /// Old connections may end: the programs that were kept for them are not needed any more. Gets how many there are,
    /// and what is to be called when the programs have ended.
    /// </summary>
    public Action<int, Action> EndKept { get; set; } = static (_, done) => done();

    /// <summary>Programs that were kept for old connections; the executor's.</summary>
    public Func<IReadOnlyList<int>> KeptProcesses { get; set; } = static () => [];

    /// <summary>An address is held here, or its old connections are served here.</summary>
    public bool Serves => _guards.Values.Any(static g => g.IsOwn)
        || _passages.Values.Any(static p => p.Core.Serves || p.Core.State == HandoverState.Offering);

    /// <summary>An address that was stopped here still has, or may get, connections.</summary>
    public bool Leaves => _passages.Values.Any(static p => p.Core.IsLeaving);

    /// <summary>An address was started here and waits for its balancer, or for its former holder.</summary>
    public bool Comes => _passages.Values.Any(static p => p.Core.IsComing);

    /// <summary>
    /// A program has been started on this node. True: an address that waited for it is coming; <paramref name="done"/>
    /// is called when it is here.
    /// </summary>
    /// <param name="started">Its resource.</param>
    public bool WhenHere(string started, Action done)
    {
        int open = 0;
        foreach (var passage in _passages.Values)
        {
            open += passage.WhenHere(started, End) ? 1 : 0;
        }

        return open > 0;

        void End()
        {
            if (--open == 0)
            {
                done();
            }
        }
    }

    private bool IsLeaving(string id) => _passages.TryGetValue(id, out var p) && p.Core.IsLeaving;

    public void OpenPassages()
    {
        if (_context is null)
        {
            return;
        }

        EndLeftRoutes();
        foreach (var link in Stack.Links().Where(static l => l.Mac.Length == LinkAddress.Bytes))
        {
            _stations[link.Index] = LinkAddress.From(link.Mac);
        }

        _monitor!.LinkChanged += OnLinkChanged;
        _context.Told += (from, resource, word) => Passage(resource).Told(from, word);
        _context.ViewInstalled += () =>
        {
            foreach (var passage in _passages.Values.ToArray())
            {
                passage.SetMembers(_context.Nodes, _context.LeftInOrder);
            }
        };
        _context.KnownClients = () => _passages.Values.Sum(static p => p.KnownClients);
        _context.Draining = () => [.. _passages.SelectMany(Draining)];
        _context.LimitDrain = (resource, ms) => EachLeaving(resource, p => p.Limit(ms));
        _context.EndIdle = resource => EachLeaving(resource, static p => p.EndIdle());
        _context.WhenHandedOver = done =>
        {
            int open = 0;
            foreach (var passage in _passages.Values)
            {
                open += passage.WhenHandedOver(() =>
                {
                    if (--open == 0)
                    {
                        done();
                    }
                }) ? 1 : 0;
            }

            return open > 0;
        };
    }

    private IEnumerable<DrainingAddress> Draining(KeyValuePair<string, AddressPassage> p)
    {
        var core = p.Value.Core;
        if (core.IsLeaving)
        {
            yield return new DrainingAddress(
                p.Key, _context!.Node, core.Alive, Math.Max(0, core.Until - EventLoop.Now), !core.Serves,
                Addresses(core.Clients));
        }

        foreach (var (node, peer) in core.Peers)
        {
            yield return new DrainingAddress(p.Key, node, peer.Alive, peer.LeftMs, peer.Offers,
                Addresses(peer.Clients));
        }

        // No client has one of the IPv6 addresses that are as small as an IPv4 address (RFC 4291 section 2.5.5.1).
        static IReadOnlyList<IPAddress> Addresses(IReadOnlyList<FlowKey> flows) =>
            [.. flows.Select(static f => f.Address(v4: f.Client <= uint.MaxValue))];
    }

    /// <summary>The daemon ends: old connections go on without it. False: there are none.</summary>
    private bool LeaveToKeeper(string id, AddressGuardHost guard)
    {
        if (!_passages.TryGetValue(id, out var passage) || !passage.Core.Serves || options.KeeperCommand.Count == 0
            || !_context!.EndsInOrder)
        {
            return false;
        }

        DrainKeeper.Leave(
            options.KeeperCommand, options.StateDirectory, id, guard.Address.Address, guard.Address.Interface,
            passage.Core.Until - EventLoop.Now, passage.Core.IdleFrom - EventLoop.Now, KeptProcesses());
        return true;
    }

    /// <summary>Passages of a resource (null: of all); false: none of them has old connections here.</summary>
    private bool EachLeaving(string? resource, Action<AddressPassage> action)
    {
        bool any = false;
        foreach (var (id, passage) in _passages.Where(p => resource is null || p.Key == resource).ToArray())
        {
            any |= passage.Core.IsLeaving;
            action(passage);
        }

        return any;
    }

    private AddressPassage Passage(string id)
    {
        if (_passages.TryGetValue(id, out var there))
        {
            return there;
        }

        OpenGuard();
        var passage = new AddressPassage(loop, new PassageOptions
        {
            Resource = id,
            Node = _context!.Node,
            Session = _nft,
            Stack = Stack,
            Sockets = _sockets ??= new SocketTable(),
            Spliced = options.Splice?.Drain,
            Say = _context.Say,
            Busy = () => Busy(),
            Term = () => _context.Term,
            Take = (mayBeReleased, done) => Take(id, mayBeReleased, done),
            End = (alive, done) => End(id, alive, done),
            Failed = why =>
            {
                _context.TellRefused(id);
                report(id, new Outcome(Ocf.Error, why));
            },
            Log = text => options.Log(new AgentLogLine(id, "handover", false, text)),
        });
        _passages[id] = passage;
        passage.SetMembers(_context.Nodes, _context.LeftInOrder);
        return passage;
    }

    private void Take(string id, bool mayBeReleased, Action<string?> done)
    {
        if (_guards.TryGetValue(id, out var guard))
        {
            // Where another node answers provisionally, the former holder's word says nothing of the segment.
            guard.Take(_context!.Term, mayBeReleased && _early?.IsElsewhere(id) != true && WasReleased(id), done);
        }
        else
        {
            done("its guard is gone");
        }
    }

    /// <summary>The address goes now; programs that were kept for its connections too, unless another address needs
    /// them.</summary>
    private void End(string id, int alive, Action done)
    {
        var address = _guards.TryGetValue(id, out var guard) ? guard.Address : null;
        Drop(id, lift: false);
        if (address is not null)
        {
            foreach (var left in Stack.Addresses(address.Address.AddressFamily)
                .Where(a => a.Address.Equals(address.Address) && a.Interface != LoopbackIndex))
            {
                Stack.Delete(left);
            }
        }

        void Ended()
        {
            done();
            if (guard is not null && !_guards.ContainsKey(id))
            {
                Lift(id, guard);
            }
        }

        // The passage's state changes after this call.
        loop.Post(() =>
        {
            if (Leaves)
            {
                Ended();
            }
            else
            {
                EndKept(alive, Ended);
            }
        });
    }
}
