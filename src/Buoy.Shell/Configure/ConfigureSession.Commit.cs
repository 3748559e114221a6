using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Configure;

/// <summary>Verifying and committing.</summary>
public sealed partial class ConfigureSession
{
    /// <summary>The text of the last configuration whose commit was rejected.</summary>
    private string? _refused;

    /// <summary>
    /// Checks the whole working copy and prints the problems. Returns false if a commit would need force.
    /// </summary>
    public bool Verify()
    {
        bool structure = CheckStructure();
        bool wellFormed = !HasResources() || Checker().CheckWhole();
        bool semantics = Checker().CheckObjects(Objects(_cib));
        return structure && wellFormed && semantics;
    }

    /// <summary>
    /// Repeats the user's command on the current configuration after a conflict. It is set only for a one-line command,
    /// which does not depend on an earlier view of the configuration and so can be applied after the other changes.
    /// </summary>
    public Func<bool>? Again { get; set; }

    /// <summary>
    /// Commits the changes, merged with those that others have made meanwhile. Returns false after printing an error.
    /// </summary>
    /// <param name="implied">Whether the commit is caused by the end of the input instead of a commit command.</param>
    public bool Commit(bool force, bool implied)
    {
        if (!IsChanged)
        {
            if (!implied)
            {
                _messages.Info("nothing has changed, so nothing is committed");
            }

            return true;
        }

        if (implied && _refused == Text(_cib.Section("configuration")))
        {
            // The user has already seen why it was rejected.
            return false;
        }

        force |= Force;
        bool sound = CheckStructure();
        bool clean = !HasResources() || (Checker().CheckWhole() & Checker().CheckObjects(Changed()));
        if (!sound)
        {
            // Not even -F can store a structurally invalid configuration, because the cluster itself would reject it.
            return false;
        }

        if (!clean)
        {
            if (!force)
            {
                return false;
            }

            _messages.Info("commit forced");
        }

        if ((force || KeepsRunning()) && HandOver())
        {
            return true;
        }

        _refused = Text(_cib.Section("configuration"));
        return false;
    }

    private bool HandOver()
    {
        try
        {
            IReadOnlyList<string> both = CibCommit.Apply(_source, _base, _cib, "cibadmin");
            if (both.Count > 0)
            {
                return Again is not null ? Repeat() : Refused(both);
            }

            Refresh();
            return true;
        }
        catch (CibException e)
        {
            foreach (string line in e.Message.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                _messages.Error(line);
            }

            return false;
        }
    }

    private bool Refused(IReadOnlyList<string> both)
    {
        _messages.Error($"the configuration was changed by another session meanwhile ({string.Join(", ", both)}): "
            + "nothing was committed; use refresh and enter the changes again");
        return false;
    }

    private bool Repeat()
    {
        Func<bool> again = Again!;
        Again = null;
        Refresh();
        return again() && Commit(force: false, implied: true);
    }

    /// <summary>Objects that are new or differ from what was read.</summary>
    internal IEnumerable<XElement> Changed()
    {
        var before = Objects(_base).GroupBy(IdOf).ToDictionary(g => g.Key, g => CibText.Compact(g.First()));
        return Objects(_cib).Where(o => !before.TryGetValue(IdOf(o), out string? text) || text != CibText.Compact(o));
    }

    private bool CheckStructure()
    {
        var known = _base.Validate().ToHashSet();
        List<string> problems = [.. _cib.Validate().Where(p => !known.Contains(p))];
        foreach (string p in problems)
        {
            _messages.Error($"(configuration) \terror: {p}");
        }

        if (problems.Count > 0)
        {
            _messages.Error(ClusterChecks.Conclusion(hasErrors: true));
        }

        return problems.Count == 0;
    }

    /// <summary>
    /// Whether any resource is configured. Without one, crm_verify's findings must not keep options from being set.
    /// </summary>
    private bool HasResources() => _cib.Section("resources")?.HasElements ?? false;

    private ConfigurationChecker Checker() => new(_cib, _services.Agents, _messages);
}
