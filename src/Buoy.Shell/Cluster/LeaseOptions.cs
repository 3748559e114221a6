namespace Buoy.Shell.Cluster;

/// <summary>What <c>crm cluster witness lease</c> was given, and what it knows of the cluster.</summary>
/// <param name="SecretFile">The Secret of a service account, as JSON. The Lease has its name and namespace.</param>
/// <param name="Cluster">Tells this cluster from others.</param>
/// <param name="Floating">Addresses that this cluster moves.</param>
public sealed record LeaseOptions(
    string SecretFile, IReadOnlyList<string> Servers, string Cluster, IReadOnlyList<string> Floating);

/// <summary>What the nodes need to ask a Lease, as the cluster's options have it.</summary>
public sealed record LeaseAccess(string Address, string Token, string Authority);
