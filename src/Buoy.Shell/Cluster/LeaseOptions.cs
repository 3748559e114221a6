namespace Buoy.Shell.Cluster;

/// <summary>The arguments of <c>crm cluster witness lease</c>, and the facts about the cluster that it needs.</summary>
/// <param name="SecretFile">The Secret of a service account, as JSON. The Lease has its name and namespace.</param>
/// <param name="Cluster">An identifier that distinguishes this cluster from others.</param>
/// <param name="Floating">The cluster's floating IPs.</param>
public sealed record LeaseOptions(
    string SecretFile, IReadOnlyList<string> Servers, string Cluster, IReadOnlyList<string> Floating);

/// <summary>What the nodes need to access a Kubernetes Lease, as stored in the cluster properties.</summary>
public sealed record LeaseAccess(string Address, string Token, string Authority);
