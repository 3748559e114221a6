namespace Buoy.Shell.Cluster;

/// <summary>Compares what clients get before and after an apply. Its texts are whole lines.</summary>
public interface IApplyTrial
{
    /// <summary>The nodes are about to load the new files of this balancer.</summary>
    void Before(string resource);

    /// <summary>Names the probes that the new files break. Empty: none.</summary>
    string After();

    /// <summary>What the operator must know if the new files stay.</summary>
    IReadOnlyList<string> Warnings { get; }

    /// <summary>Says whether those probes pass again.</summary>
    string AfterRevert();
}
