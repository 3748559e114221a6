using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Configure;

/// <summary>Checking and handing over.</summary>
public sealed partial class ConfigureSession
{
    /// <summary>A configuration that the cluster refused.</summary>
    private string? _refused;

    /// <summary>Checks the whole working copy and tells what it finds. False when a commit would be refused without
    /// force.</summary>
    public bool Verify()
    {
        bool structure = CheckStructure();
        bool wellFormed = !HasResources() || Checker().CheckWhole();
        bool semantics = Checker().CheckObjects(Objects(_cib));
        return structure && wellFormed && semantics;
    }

    /// <summary>Does again what the user asked for, on the present configuration. Set where he typed one line only: it
    /// says nothing about what others do, so it counts as if it came after their changes.</summary>
    public Func<bool>? Again { get; set; }

    /// <summary>
    /// Hands the changes over, which the cluster joins with what others changed meanwhile. False after an error, which
    /// has been told.
    /// </summary>
    /// <param name="implied">The end of the input asks for it, not the user.</param>
    public bool Commit(bool force, bool implied)
    {
        if (!IsChanged)
        {
            if (!implied)
            {
                _messages.Info("apparently there is nothing to commit");
                _messages.Info("try changing something first");
            }

            return true;
        }

        if (implied && _refused == Text(_cib.Section("configuration")))
        {
            // The user has read why.
            return false;
        }

        force |= Force;
        bool sound = CheckStructure();
        bool clean = !HasResources() || (Checker().CheckWhole() & Checker().CheckObjects(Changed()));
        if (!sound)
        {
            // Not even -F can store what has no meaning: the cluster itself would refuse it.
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
            _messages.Error("crm_verify: Errors found during check: config not valid");
        }

        return problems.Count == 0;
    }

    /// <summary>Without a resource there is nothing for crm_verify to find that keeps options from being set.</summary>
    private bool HasResources() => _cib.Section("resources")?.HasElements ?? false;

    private ConfigurationChecker Checker() => new(_cib, _services.Agents, _messages);
}
