using Buoy.Control;

namespace Buoy.Features.Traffic;

/// <summary>
/// Rolls back a move that broke the service: a port was served on the previous node, and fails here before it has
/// served any client. The node attribute that sends the floating IP back stays for as long as that helps. This class
/// does no I/O.
/// </summary>
internal sealed class MoveProbation
{
    /// <summary>How long a move is watched, and how recently before it a port must have been served.</summary>
    public const int ProbationMs = 60_000;

    /// <summary>
    /// After a rollback to a node whose checks say that it serves nobody, that node has this long to serve a client.
    /// </summary>
    private const int ConfirmMs = 15_000;

    private readonly HashSet<int> _ports = [];
    private Dictionary<int, long> _use = [];
    private List<int> _failedThere = [];
    private HashSet<string> _lacked = [];
    private uint _from;
    private long _until;
    private bool _isConfirmed;

    /// <summary>
    /// The node to go back to and the port that failed here, or null if no move is being rolled back.
    /// </summary>
    public (uint Node, int Port)? Rollback { get; private set; }

    public bool IsOpen => _ports.Count > 0 || Rollback is not null;

    /// <summary>
    /// Starts watching a move. Called when the floating IP has come here because its previous node failed a check.
    /// </summary>
    /// <param name="ports">The ports that the previous node has served.</param>
    /// <param name="there">The previous node's last report.</param>
    public void Begin(uint from, IEnumerable<int> ports, IReadOnlyList<PortReport> there, long now)
    {
        if (Rollback is null)
        {
            _ports.Clear();
            _ports.UnionWith(ports);
            _use = there.ToDictionary(static p => p.Port, static p => p.Accepted + p.Answered);
            _failedThere = [.. there.Where(static p => p.IsFailing).Select(static p => p.Port)];
            _from = from;
            _until = now + ProbationMs;
        }
    }

    /// <param name="here">This node's report, or null if it does not have the floating IP.</param>
    /// <param name="nodeOf">
    /// Returns a node's report and the kinds of failed checks because of which it serves nobody, or null if it is not a
    /// member.
    /// </param>
    public void Poll(TrafficReport? here, Func<uint, (TrafficReport? Report, HashSet<string> Lacks)?> nodeOf, long now)
    {
        if (nodeOf(_from) is not var (there, impairments))
        {
            _ports.Clear();
            Rollback = null;
            return;
        }

        if (Rollback is { } rollback)
        {
            int port = rollback.Port;
            _isConfirmed |= impairments.Count == 0 || StateOf(there, port) == PortState.Served;
            bool helps = impairments.IsSubsetOf(_lacked) && (_isConfirmed || now < _until)
                && StateOf(there, port) <= PortState.Served && StateOf(here, port) != PortState.Served;
            if (!helps)
            {
                Rollback = null;
            }

            return;
        }

        _ = _ports.RemoveWhere(p => here is null || now >= _until || StateOf(here, p) == PortState.Served
            || (impairments.Count > 0 && here.IsServed));
        if (_ports.Where(p => StateOf(here, p) > PortState.Served).ToList() is [var failing, ..] lost
            && TrafficOf(lost) >= TrafficOf(_failedThere.Where(p => StateOf(here, p) == PortState.Served)))
        {
            _ports.Clear();
            Rollback = (_from, failing);
            _lacked = impairments;
            _until = now + ConfirmMs;
            _isConfirmed = false;
        }
    }

    /// <summary>
    /// Weighs ports by their traffic on the previous node, so that a move that saved the main port is not rolled back
    /// for a statistics page.
    /// </summary>
    private long TrafficOf(IEnumerable<int> ports) => ports.Sum(p => _use.GetValueOrDefault(p));

    private static PortState StateOf(TrafficReport? report, int port) =>
        report?.Ports?.FirstOrDefault(p => p.Port == port)?.State ?? PortState.Idle;
}
