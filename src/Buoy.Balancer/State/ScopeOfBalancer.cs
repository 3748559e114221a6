using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.State;

/// <summary>Gives fetches and actions access to the balancer that a sample scope belongs to.</summary>
internal static class ScopeOfBalancer
{
    extension(SampleScope scope)
    {
        /// <summary>The balancer's configuration, or null in a test that has none.</summary>
        public BalancerConfig? Config
        {
            get => (BalancerConfig?)scope.Settings;
            set => scope.Settings = value;
        }

        /// <summary>The counters, servers and tables, or null if no balancer is running.</summary>
        public BalancerState? State
        {
            get => (BalancerState?)scope.Running;
            set => scope.Running = value;
        }
    }
}
