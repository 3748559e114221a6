using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine.Balance;

/// <summary>
/// The pickers of all backends. The thread that has changed a server builds its backend's next picker, so a change
/// costs a shard one read.
/// </summary>
internal sealed class PickerTable(BalancerState state, IServerLoad load)
{
    private readonly Lock _building = new();
    private readonly List<Candidate> _scratch = [];
    private volatile ServerPicker?[] _current =
        [.. state.Config.Proxies.Select(static p => p.HasBackend ? ServerPicker.Create(p) : null)];

    /// <summary>
    /// The pickers by proxy index, with null for a proxy that has no backend. Neither the array nor its pickers ever
    /// change.
    /// </summary>
    public ServerPicker?[] Current => _current;

    /// <summary>Reads these backends' slots, and replaces the pickers whose servers or weights differ.</summary>
    public void Refresh(int[] backends)
    {
        lock (_building)
        {
            ServerPicker?[] next = [.. _current];
            foreach (int i in backends)
            {
                if (next[i] is { } old && old.Next(state.Config.Proxies[i], state.Servers, _scratch) is { } picker)
                {
                    next[i] = picker;
                    picker.ContinueTurn(old, ref load.Turn(i));
                }
            }

            _current = next;
        }
    }
}
