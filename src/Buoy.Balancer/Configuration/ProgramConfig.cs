namespace Buoy.Balancer.Configuration;

/// <summary>A program section: a helper process that the master process runs.</summary>
/// <param name="Command">The program and its arguments.</param>
/// <param name="User">The user ID that it runs as, or null for the master's.</param>
/// <param name="Group">Its group ID, or null for the master's.</param>
/// <param name="StartOnReload">Whether a reload restarts it. Otherwise it keeps running.</param>
public sealed record ProgramConfig(
    string Name, IReadOnlyList<string> Command, int? User, int? Group, bool StartOnReload);
