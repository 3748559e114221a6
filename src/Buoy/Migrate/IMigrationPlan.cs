namespace Buoy.Migrate;

/// <summary>The three files of a cluster that does what another program's configuration says.</summary>
internal interface IMigrationPlan
{
    string CorosyncConf { get; }

    /// <summary>Empty: the other program balances nothing.</summary>
    string HaproxyCfg { get; }

    string ClusterCrm { get; }

    /// <summary>Null: nothing is announced by BGP.</summary>
    string? BirdConf => null;

    /// <summary>What is not in the files, in the order of the lines; line 0 is the file as a whole.</summary>
    IEnumerable<(int Line, string Text)> Left { get; }

    /// <summary>What a person does before the cluster starts.</summary>
    string Advice { get; }
}
