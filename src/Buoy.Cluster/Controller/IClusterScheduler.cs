using System.Xml.Linq;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller;

/// <summary>The controller's interface to the scheduler. Its methods have no side effects.</summary>
public interface IClusterScheduler
{
    /// <summary>Computes the transition for a CIB with its status at the given time.</summary>
    Transition Compute(XElement cib, DateTimeOffset now);

    /// <summary>Returns a message for each thing in the CIB that the scheduler does not support.</summary>
    IReadOnlyList<string> UnsupportedFeatures(XElement cib);

    /// <summary>
    /// Explains to a user why a resource is placed where it is. Returns null if the CIB has no such resource.
    /// </summary>
    string? Explain(XElement cib, DateTimeOffset now, string resource);
}
